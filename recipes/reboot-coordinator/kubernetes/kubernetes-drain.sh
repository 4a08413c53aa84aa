#!/bin/sh
# Cordons and drains this Kubernetes node. This is the reboot agent's --drain command; see docs/extras/kubernetes.md in
# the Lockstep repository. Passes its options to "kubectl drain".
set -u

export KUBECONFIG="${KUBECONFIG:-/etc/kubernetes/kubelet.conf}"
# kubectl keeps its cache in HOME, which services do not set.
export HOME="${HOME:-/root}"
node=${NODE_NAME:-$(uname -n | tr '[:upper:]' '[:lower:]')}

# Without a kubeconfig, kubectl would fall back to localhost:8080.
has_config() (
  set -f
  IFS=:
  for file in $KUBECONFIG; do if [ -s "$file" ]; then exit 0; fi; done
  exit 1
)

# Prints why kubectl failed. The agent reports the first 500 characters, so pods with the same error share a line. A failed
# eviction is more informative than the final timeout.
explain() {
  awk -F '"' '
    { last = $0 }
    / \(will retry after / { sub(/ \(will retry after [^)]*\)/, ""); attempts[$4 "/" $2] = $0 }
    /^There are pending nodes to be drained:/ { isEnd = 1; next }
    !isEnd || /^ / { next }
    NF < 5 { starts[++count] = $0; next }
    {
      pod = $4 "/" $2
      if (/: global timeout reached/ && pod in attempts) $0 = attempts[pod]
      start = $1; sub(/\/$/, " ", start)
      end = $0; sub(/^[^"]*"[^"]*"[^"]*"[^"]*"/, "", end)
      if (!((start, end) in lines)) { lines[start, end] = ++count; starts[count] = start; ends[count] = end }
      line = lines[start, end]
      pods[line] = pods[line] (pods[line] == "" ? "" : ", ") pod
    }
    END {
      if (count == 0) print last
      for (line = 1; line <= count; line++) print starts[line] pods[line] ends[line]
    }
  '
}

run() {
  output=$(kubectl --request-timeout=10s "$@" 2>&1)
}

fail() {
  printf '%s\n' "$output" | explain >&2
  exit 1
}

output="cannot read the kubeconfig $KUBECONFIG; set KUBECONFIG to the kubelet's kubeconfig"
has_config || fail
# Fails after 10 s if the API server is unreachable, whereas other commands would retry several times.
run get --raw "/api/v1/nodes/$node" || fail
run get node "$node" --output \
  'jsonpath=drained={.metadata.annotations.lockstep/drained} unschedulable={.spec.unschedulable}' || fail
case $output in
  # An administrator has cordoned the node. Without the annotation, kubernetes-undrain.sh leaves it cordoned.
  *'drained= unschedulable=true'*) ;;
  *) run patch node "$node" --patch \
    '{"metadata":{"annotations":{"lockstep/drained":"true"}},"spec":{"unschedulable":true}}' || fail ;;
esac

set -- drain "$node" --ignore-daemonsets --delete-emptydir-data --timeout=9m "$@"
if ! run "$@"; then
  case $output in
    # A pod moved to another node during the drain. No others are left, so the second drain takes seconds.
    *'can only evict pods with spec.nodeName set to itself'*) run "$@" --timeout=30s || fail ;;
    *) fail ;;
  esac
fi

run get node "$node" --output 'jsonpath=unschedulable={.spec.unschedulable}' || fail
case $output in *unschedulable=true*) exit ;; esac
output="someone uncordoned node $node during the drain, so it may have new pods"
fail
