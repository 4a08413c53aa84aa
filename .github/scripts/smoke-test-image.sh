#!/usr/bin/env bash
# Runs a single member from an image, and uses it: smoke-test-image.sh IMAGE
# For Podman, set DOCKER=podman.
set -euo pipefail
image=${1:?usage: smoke-test-image.sh IMAGE}
docker=${DOCKER:-docker}

container=$("$docker" run --detach --pull=never --read-only --cap-drop=ALL \
  --env ETCD_ROOT_PASSWORD=smoke --env LOCKSTEP_USER=root --env LOCKSTEP_PASSWORD=smoke "$image")
trap '"$docker" logs "$container" >&2; "$docker" rm --force --volumes "$container" >/dev/null' EXIT

lockstep() {
  "$docker" exec "$container" lockstep "$@"
}

wait_until_healthy() {
  for _ in {1..30}; do
    if lockstep health; then return; fi
    sleep 1
  done
  return 1
}

wait_until_healthy
lockstep health --alive
lockstep lock smoke -- lockstep put color blue
"$docker" restart "$container"
wait_until_healthy
[ "$(lockstep get color --print-value-only)" = blue ]
if "$docker" logs "$container" 2>&1 | grep -E '"level":"(warn|error)"'; then exit 1; fi
echo 'passed: container image'
