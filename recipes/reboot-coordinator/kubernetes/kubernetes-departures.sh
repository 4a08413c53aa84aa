#!/bin/sh
# Removes hosts from the fleet when their Node is deleted, for example by an autoscaler. Runs in a pod, as in
# packaging/kubernetes-reboot-agent.yaml. Its argument is the number of seconds between passes.
set -eu

. "$(dirname "$0")/kubernetes-pod.sh"
trap exit TERM INT

# For each host in this cluster whose agent is disconnected, prints its node, whether another host has taken over that
# node, and its ID. Cloud providers also delete nodes that an update has broken, so a host that has started rebooting
# is kept until it is overdue, which counts as a failure.
absent='
  [.hosts[] | select(.labels["kubernetes-cluster"] == $cluster) | .node = .labels["kubernetes-node"]]
  | (map(select(.isAlive) | { key: .node, value: true }) | from_entries) as $running
  | .[] | select(.isAlive | not) | select(.state != "rebooting" and .state != "verifying")
  | "\(.node) \($running[.node] // false) \(.id)"'

remove_departed() {
  status=$(lockstep reboot status --output json) || return
  printf '%s\n' "$status" | jq --raw-output --arg cluster "$cluster" "$absent" | while read -r node is_replaced id; do
    reason="another machine has taken over node $node"
    if [ "$is_replaced" != true ]; then
      # An unreachable API server does not mean that the node is gone.
      found=$(kubectl --request-timeout=10s get node "$node" --ignore-not-found --output name) || continue
      if [ -n "$found" ]; then continue; fi
      reason="node $node was deleted"
    fi
    lockstep reboot decommission --reason "$reason" -- "$id" </dev/null || continue
  done
}

while :; do
  remove_departed || true
  sleep "${1:-30}" &
  wait "$!"
done
