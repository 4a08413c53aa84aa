#!/usr/bin/env bash
# Installs the Debian package, the RPM and the tarball in turn, and uses each one's service:
#   smoke-test-linux.sh DIRECTORY VERSION
# Run it as root on a disposable Debian or Ubuntu host with systemd, curl and rpm.
set -euo pipefail
usage='usage: smoke-test-linux.sh DIRECTORY VERSION'
cd "${1:?$usage}"
version=${2:?$usage}

for path in /etc/lockstep /var/lib/lockstep /usr/bin/lockstep /usr/local/bin/lockstep; do
  if [ -e "$path" ]; then
    echo "This test deletes Lockstep's data and configuration, but $path exists. Run it on a disposable host." >&2
    exit 1
  fi
done

expect() {
  if [ "$1" != "$2" ]; then
    echo "expected \"$1\", but got \"$2\"" >&2
    exit 1
  fi
}

# Takes the path at which the package should have installed the CLI.
use_service() {
  local lockstep=$1
  expect "$version" "$("$lockstep" --version)"
  systemctl enable --now lockstep
  "$lockstep" lock smoke -- "$lockstep" put color blue
  systemctl restart lockstep
  expect blue "$("$lockstep" get color --print-value-only)"
  curl --fail --silent --show-error --output /dev/null http://127.0.0.1:2379/console.js
  systemctl disable --now lockstep
}

# Keeps the next package from passing on what the previous one left behind.
remove_leftovers() {
  rm -rf /etc/lockstep /var/lib/lockstep
  userdel lockstep
}

sha256sum --check --quiet SHA256SUMS

apt-get install --yes --quiet ./lockstep_*.deb
use_service /usr/bin/lockstep
apt-get purge --yes --quiet lockstep
remove_leftovers
echo 'passed: Debian package'

# The RPM database of a Debian host is empty, so it cannot satisfy any dependency.
rpm --install --nodeps ./lockstep-*.rpm
use_service /usr/bin/lockstep
rpm --erase lockstep
remove_leftovers
echo 'passed: RPM'

unpacked=$(mktemp -d)
tar --extract --strip-components=1 --directory "$unpacked" --file ./lockstep-*-linux-*.tar.gz
"$unpacked/install.sh"
use_service /usr/local/bin/lockstep
echo 'passed: tarball'
