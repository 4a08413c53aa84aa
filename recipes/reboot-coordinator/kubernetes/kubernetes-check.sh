#!/bin/sh
# A --check for the reboot agent. Succeeds while this Kubernetes node accepts pods, or would if the agent had not drained
# it, so that any other unavailable node counts against the limit. Exits with 126 if the state is unknown.
set -u

export KUBECONFIG="${KUBECONFIG:-/etc/kubernetes/kubelet.conf}"
export HOME="${HOME:-/root}"
node=${NODE_NAME:-$(uname -n | tr '[:upper:]' '[:lower:]')}

end() {
  printf '%s\n' "$2" | tail -n 1 >&2
  exit "$1"
}

# Without a kubeconfig, kubectl would fall back to localhost:8080.
has_config() (
  set -f
  IFS=:
  for file in $KUBECONFIG; do if [ -s "$file" ]; then exit 0; fi; done
  exit 1
)

has_config || end 126 "cannot read the kubeconfig $KUBECONFIG; set KUBECONFIG to the kubelet's kubeconfig"
output=$(kubectl --request-timeout=8s get node "$node" --ignore-not-found --output \
  'jsonpath=ready={.status.conditions[?(@.type=="Ready")].status} drained={.metadata.annotations.lockstep/drained} unschedulable={.spec.unschedulable} {.spec.taints[*].key}' 2>&1) ||
  end 126 "$output"
case ${LOCKSTEP_DRAINED:-}:$output in
  1:*'drained=true unschedulable=true'*) ;;
  *'drained=true unschedulable=true'*) end 1 "node $node is still drained; run kubernetes-undrain.sh" ;;
  *' unschedulable=true'*) end 1 "node $node was cordoned by someone else" ;;
esac
case $output in
  *'ready=True '*) ;;
  *ready=*) end 1 "node $node is not Ready" ;;
  *) end 1 "node $node does not exist" ;;
esac

# Kubernetes, network plugins and autoscalers use these taints to signal a condition. Others just reserve a node for certain pods.
for taint in ${output##* unschedulable=}; do
  case $taint in
    node.kubernetes.io/*-pressure | node.kubernetes.io/unreachable | node.kubernetes.io/network-unavailable | \
      node.kubernetes.io/out-of-service | */*not-ready | */uninitialized | ToBeDeletedByClusterAutoscaler | karpenter.sh/disrupted)
      end 1 "node $node has the taint $taint" ;;
  esac
done
