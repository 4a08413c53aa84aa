#!/bin/sh
# Installs Lockstep from this directory. To upgrade, run the new version's install script.
set -eu

usage() {
  cat <<'END'
usage: ./install.sh                 install the CLI in /usr/local/bin, plus the systemd services (requires root)
       ./install.sh --prefix DIR    install only the CLI, in DIR/bin
END
}

prefix=
case "$#:${1:-}" in
  0:) ;;
  2:--prefix) prefix=$(mkdir -p -- "$2" && cd -- "$2" && pwd) ;;
  1:--help | 1:-h) usage; exit 0 ;;
  *) usage >&2; exit 1 ;;
esac
cd "$(dirname "$0")"

# Check dependencies before replacing anything.
if ldd ./lockstep 2>/dev/null | grep -q 'libatomic.*not found'; then
  echo 'Lockstep requires libatomic. Run "apt install libatomic1" on Debian or Ubuntu, or "dnf install libatomic" on Fedora.' >&2
  exit 1
fi

# Replaces a file atomically, which is safe even while it is in use.
put() {
  mkdir -p "$(dirname "$3")"
  cat "$2" >"$3.new"
  chmod "$1" "$3.new"
  mv -f "$3.new" "$3"
  echo "installed $3"
}

# Never overwrites an existing configuration file.
put_settings() {
  if [ -e "$3" ]; then echo "kept $3"; else put "$@"; fi
}

put_documents() {
  put 644 LICENSE "$1/LICENSE"
  put 644 licenses "$1/licenses"
  rm -rf "$1/docs" "$1/examples" "$1/packaging"
  cp -R manual/. "$1"
  echo "installed the manual in $1"
}

if [ -n "$prefix" ]; then
  put 755 lockstep "$prefix/bin/lockstep"
  put_documents "$prefix/share/doc/lockstep"
  echo
  case ":$PATH:" in
    *":$prefix/bin:"*) echo 'Start a member: lockstep serve' ;;
    *) echo "Start a member: $prefix/bin/lockstep serve" ;;
  esac
  exit 0
fi

if [ "$(id -u)" -ne 0 ]; then
  echo 'Installing the services requires root. Use sudo, or install only the CLI: ./install.sh --prefix ~/.local' >&2
  exit 1
fi
put 755 lockstep /usr/local/bin/lockstep
put_documents /usr/local/share/doc/lockstep
put_settings 644 member.yaml /etc/lockstep/member.yaml
put_settings 600 reboot-agent.env /etc/lockstep/reboot-agent.env
sed 's|/usr/bin/|/usr/local/bin/|' lockstep.service | put 644 - /etc/systemd/system/lockstep.service
put 644 lockstep-reboot-agent.service /etc/systemd/system/lockstep-reboot-agent.service
put 644 lockstep-nginx.service /etc/systemd/system/lockstep-nginx.service
put 755 kubernetes-check.sh /usr/local/share/lockstep/kubernetes-check.sh
put 755 kubernetes-drain.sh /usr/local/share/lockstep/kubernetes-drain.sh
put 755 kubernetes-undrain.sh /usr/local/share/lockstep/kubernetes-undrain.sh
if ! getent passwd lockstep >/dev/null; then
  useradd --system --user-group --home-dir /var/lib/lockstep --no-create-home --shell /usr/sbin/nologin lockstep
  echo 'created the user lockstep'
fi
if [ -d /run/systemd/system ]; then
  systemctl daemon-reload
  # Restarts each service only if it is running.
  systemctl try-restart lockstep.service
  systemctl try-restart --no-block lockstep-nginx.service
fi
echo
echo 'To set up a secure cluster, run this on one host: lockstep member init'
echo 'To set up rolling reboots, run this on one host: lockstep reboot init --notify URL'
