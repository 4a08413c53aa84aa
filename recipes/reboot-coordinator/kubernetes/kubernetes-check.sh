#!/bin/sh
# Succeeds while this Kubernetes node is Ready, and nobody but kubernetes-drain.sh has cordoned it: a --check of the reboot
# agent, so that a node that takes no pods uses up a slot. Exits with 126 if it cannot tell.
set -u

export KUBECONFIG="${KUBECONFIG:-/etc/kubernetes/kubelet.conf}"
export HOME="${HOME:-/root}"
node=${NODE_NAME:-$(uname -n | tr '[:upper:]' '[:lower:]')}

end() {
  printf '%s\n' "$2" | tail -n 1 >&2
  exit "$1"
}

# Without any file, kubectl asks localhost:8080.
has_config() (
  set -f
  IFS=:
  for file in $KUBECONFIG; do if [ -s "$file" ]; then exit 0; fi; done
  exit 1
)

has_config || end 126 "cannot read the kubeconfig $KUBECONFIG: set KUBECONFIG to the file of the kubelet"
output=$(kubectl --request-timeout=8s get node "$node" --ignore-not-found --output \
  'jsonpath=ready={.status.conditions[?(@.type=="Ready")].status} drained={.metadata.annotations.lockstep/drained} unschedulable={.spec.unschedulable}' 2>&1) ||
  end 126 "$output"
case $output in
  *'drained= unschedulable=true'*) end 1 "the node $node was cordoned by somebody else" ;;
  *'ready=True '*) ;;
  *ready=*) end 1 "the node $node is not Ready" ;;
  *) end 1 "there is no node $node" ;;
esac
