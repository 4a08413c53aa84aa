#!/usr/bin/env bash
# Checks that a Git tag names the version in package.json: check-tag.sh TAG
set -euo pipefail
tag=${1:?usage: check-tag.sh TAG}
cd "$(dirname "$0")/../.."

expected=v$(node --print 'require("./package.json").version')
if [ "$tag" != "$expected" ]; then
  echo "The tag is $tag, but package.json requires $expected. Update the version, or tag another commit." >&2
  exit 1
fi
