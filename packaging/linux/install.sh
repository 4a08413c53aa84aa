#!/bin/sh
# Installs Lockstep from this directory. To upgrade, run the new version's install script.
set -eu
# The member runs as its own user, which must be able to read the new directories.
umask 022

usage() {
  cat <<'END'
usage: ./install.sh                 install the CLI and the systemd services (requires root)
       ./install.sh --prefix DIR    install only the CLI, in DIR/bin and DIR/lib

The CLI goes into /usr/local/bin. If that is part of a read-only image, it goes into /opt/bin (Flatcar)
or /var/usrlocal/bin (bootc).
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

# The library goes first, because a service may start the new executable at any moment.
put_program() {
  library=lib/lockstep/libatomic.so.1
  if [ -e "$library" ]; then put 644 "$library" "$1/$library"; fi
  put 755 bin/lockstep "$1/bin/lockstep"
}

put_documents() {
  put 644 LICENSE "$1/LICENSE"
  put 644 licenses "$1/licenses"
  rm -rf "$1/docs" "$1/examples" "$1/packaging"
  cp -R manual/. "$1"
  echo "installed the manual in $1"
}

is_writable() {
  mkdir -p "$1" 2>/dev/null && [ -w "$1" ]
}

system_prefix() {
  # On bootc, /usr and /opt belong to the image, so any changes there would be lost at the next boot.
  if [ -e /run/ostree-booted ] && [ ! -L /usr/local ]; then
    echo /var/usrlocal
  elif is_writable /usr/local/bin; then
    echo /usr/local
  elif is_writable /opt/bin; then
    echo /opt
  else
    echo /var/usrlocal
  fi
}

# The services look for the CLI in systemd's own PATH, which includes only /usr/local.
put_service() {
  path="Environment=PATH=$prefix/bin:/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin"
  if [ "$prefix" = /usr/local ]; then cat "$1"; else sed "/^\[Service\]/a $path" "$1"; fi |
    put 644 - "/etc/systemd/system/$1"
}

if [ -n "$prefix" ]; then
  put_program "$prefix"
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
prefix=$(system_prefix)
put_program "$prefix"
put_documents "$prefix/share/doc/lockstep"
put_settings 644 member.yaml /etc/lockstep/member.yaml
put_settings 600 reboot-agent.env /etc/lockstep/reboot-agent.env
for unit in lockstep.service lockstep-backup.service lockstep-backup.timer; do
  sed "s|/usr/bin/|$prefix/bin/|" "$unit" | put 644 - "/etc/systemd/system/$unit"
done
# Keep an exporter unit that the operator wrote.
exporter=/etc/systemd/system/lockstep-exporter.service
if [ -e "$exporter" ] && ! grep -q LOCKSTEP_EXPORTER_OPTIONS "$exporter"; then
  echo "kept $exporter"
else
  sed "s|/usr/bin/|$prefix/bin/|" lockstep-exporter.service | put 644 - "$exporter"
fi
put_service lockstep-reboot-agent.service
put_service lockstep-nginx.service
for script in kubernetes-check.sh kubernetes-drain.sh kubernetes-undrain.sh; do
  put 755 "$script" "$prefix/share/lockstep/$script"
done
if [ "$prefix" != /usr/local ]; then
  echo "case :\$PATH: in *:$prefix/bin:*) ;; *) PATH=\$PATH:$prefix/bin ;; esac" |
    put 644 - /etc/profile.d/lockstep.sh
  # Under SELinux, systemd runs only programs that are labeled as such.
  if command -v restorecon >/dev/null; then restorecon -R "$prefix/bin" "$prefix/lib/lockstep" || true; fi
fi
if ! getent passwd lockstep >/dev/null; then
  useradd --system --user-group --home-dir /var/lib/lockstep --no-create-home --shell /usr/sbin/nologin lockstep
  echo 'created the user lockstep'
fi
if [ -d /run/systemd/system ]; then
  systemctl daemon-reload
  # Restarts each service only if it is running.
  systemctl try-restart lockstep.service
  systemctl try-restart --no-block lockstep-nginx.service lockstep-exporter.service
fi
echo
case "$prefix:$PATH:" in
  /usr/local:* | *":$prefix/bin:"*) ;;
  *) echo 'To add the CLI to your PATH, log in again or run: . /etc/profile.d/lockstep.sh' ;;
esac
echo 'To set up a secure cluster, run this on one host: lockstep member init'
echo 'To set up rolling reboots, run this on one host: lockstep reboot init --notify URL'
