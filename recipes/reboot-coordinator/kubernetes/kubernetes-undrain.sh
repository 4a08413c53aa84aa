#!/bin/sh
# Waits until this Kubernetes node is ready, then uncordons it if kubernetes-drain.sh cordoned it. This is the reboot
# agent's --undrain command, and the agent terminates it after --hook-timeout.
set -u

export KUBECONFIG="${KUBECONFIG:-/etc/kubernetes/kubelet.conf}"
export HOME="${HOME:-/root}"
node=${NODE_NAME:-$(uname -n | tr '[:upper:]' '[:lower:]')}
boot=$(cat /proc/sys/kernel/random/boot_id)

# Without a kubeconfig, kubectl would fall back to localhost:8080.
has_config() (
  set -f
  IFS=:
  for file in $KUBECONFIG; do if [ -s "$file" ]; then exit 0; fi; done
  exit 1
)

run() {
  output="cannot read the kubeconfig $KUBECONFIG"
  has_config && output=$(kubectl --request-timeout=10s "$@" 2>&1)
}

# After a fast reboot, the API server still reports the previous status, with the old boot ID.
is_ready() {
  run get node "$node" --output \
    'jsonpath=ready={.status.conditions[?(@.type=="Ready")].status} boot={.status.nodeInfo.bootID} drained={.metadata.annotations.lockstep/drained}'
  case $output in *"ready=True boot=$boot "*) ;; *) return 1 ;; esac
}

uncordon() {
  case $output in
    *' drained=true'*) run patch node "$node" --patch \
      '{"metadata":{"annotations":{"lockstep/drained":null}},"spec":{"unschedulable":null}}' ;;
  esac
}

last=
until is_ready && uncordon; do
  line=$(printf '%s\n' "$output" | tail -n 1)
  if [ "$line" != "$last" ]; then echo "waiting for node $node: $line" >&2; fi
  last=$line
  sleep 2
done
