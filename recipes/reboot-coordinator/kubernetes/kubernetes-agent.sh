#!/bin/sh
# Runs the reboot agent for a Kubernetes node in a privileged pod in the node's PID namespace, as in
# packaging/kubernetes-reboot-agent.yaml. Passes its options to "lockstep reboot agent".
set -eu

# Fails if the pod is not privileged.
nsenter --target 1 --mount -- true
. "$(dirname "$0")/kubernetes-pod.sh"
# The agent uses the node's own copies of these programs, where installed, to reboot and check it.
for name in systemctl systemd-inhibit loginctl who wall rpm-ostree needs-restarting; do
  if nsenter --target 1 --mount -- sh -c 'command -v "$0"' "$name" >/dev/null; then
    printf '#!/bin/sh\nexec nsenter --target 1 --mount -- %s "$@"\n' "$name" >"$programs/$name"
    chmod +x "$programs/$name"
  fi
done
PATH=$programs:$PATH

exec lockstep reboot agent --root /proc/1/root --name "$NODE_NAME" --state-dir /var/lib/lockstep-reboot-agent \
  --label "kubernetes-cluster=$cluster" --label "kubernetes-node=$NODE_NAME" --check command:kubernetes-check.sh \
  --drain kubernetes-drain.sh --undrain kubernetes-undrain.sh "$@"
