#!/usr/bin/env bash
# Merges the dist/release directories of several architectures into a new directory with one SHA256SUMS:
#   merge-releases.sh OUTPUT DIRECTORY...
# The npm tarballs, the SBOM and the release notes come from the first directory.
set -euo pipefail
export LC_ALL=C
output=${1:?usage: merge-releases.sh OUTPUT DIRECTORY...}
shift
mkdir "$output"

for directory in "${@:?no directories to merge}"; do
  (cd "$directory" && sha256sum --check --quiet SHA256SUMS)
  if ! cmp --quiet "$1"/*.cdx.json "$directory"/*.cdx.json; then
    echo "$1 and $directory have different SBOMs. Build both from the same commit, with the same Node version." >&2
    exit 1
  fi
  for file in "$directory"/*; do
    if [ ! -e "$output/${file##*/}" ]; then cp "$file" "$output"; fi
  done
done

cd "$output"
rm SHA256SUMS
checksums=$(sha256sum -- *)
echo "$checksums" >SHA256SUMS
