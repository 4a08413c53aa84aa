#!/bin/sh
# Removes hosts from the fleet whose Node was deleted, for example by an autoscaler. Runs in a pod, as in
# packaging/kubernetes-reboot-agent.yaml. Its argument is the number of seconds between two rounds.
set -eu

. "$(dirname "$0")/kubernetes-pod.sh"
trap exit TERM INT

# Prints the id and the node of each host of this cluster whose agent is not connected, and whether another host has
# taken over the node. A cloud also deletes a node that an update has broken. So a host that has
# begun its reboot stays until it is overdue, which counts as a failure.
absent='
  [.hosts[] | select(.labels["kubernetes-cluster"] == $cluster) | .node = .labels["kubernetes-node"]]
  | (map(select(.isAlive) | { key: .node, value: true }) | from_entries) as $running
  | .[] | select(.isAlive | not) | select(.state != "rebooting" and .state != "verifying")
  | "\(.node) \($running[.node] // false) \(.id)"'

remove_departed() {
  status=$(lockstep reboot status --output json) || return
  printf '%s\n' "$status" | jq --raw-output --arg cluster "$cluster" "$absent" | while read -r node is_replaced id; do
    reason="another machine is the node $node"
    if [ "$is_replaced" != true ]; then
      # An API server that does not answer has not said that the node is gone.
      found=$(kubectl --request-timeout=10s get node "$node" --ignore-not-found --output name) || continue
      if [ -n "$found" ]; then continue; fi
      reason="the node $node was deleted"
    fi
    lockstep reboot decommission --reason "$reason" -- "$id" </dev/null || continue
  done
}

while :; do
  remove_departed || true
  sleep "${1:-30}" &
  wait "$!"
done
