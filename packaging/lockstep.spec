# packaging/rpm.js defines the lowercase macros.
Name: lockstep
Version: %{project_version}
Release: 1
Summary: %{project_description}
License: %{project_license}
%{?project_url:URL: %{project_url}}
Requires(pre): /usr/sbin/useradd

# The program is embedded in the executable as an ELF note, which these steps would strip.
%global debug_package %{nil}
%global __os_install_post %{nil}
# Build ID links would conflict with a package of the same Node build.
%global _build_id_links none
%global _binary_payload w10.zstdio

%description
%{project_description}

%install
cp -a %{tree}/. %{buildroot}

%files
/usr/bin/lockstep
/usr/lib/systemd/system/lockstep.service
/usr/lib/systemd/system/lockstep-backup.service
/usr/lib/systemd/system/lockstep-backup.timer
/usr/lib/systemd/system/lockstep-exporter.service
/usr/lib/systemd/system/lockstep-reboot-agent.service
/usr/lib/systemd/system/lockstep-nginx.service
/usr/share/lockstep
%dir /etc/lockstep
%config(noreplace) /etc/lockstep/member.yaml
%config(noreplace) /etc/lockstep/reboot-agent.env
%dir /usr/share/doc/lockstep
%doc /usr/share/doc/lockstep/*.md
%doc /usr/share/doc/lockstep/docs
%doc /usr/share/doc/lockstep/examples
%doc /usr/share/doc/lockstep/packaging
%license /usr/share/doc/lockstep/copyright
%license /usr/share/doc/lockstep/licenses

%pre
if ! getent passwd lockstep >/dev/null; then
  useradd --system --user-group --home-dir /var/lib/lockstep --no-create-home --shell /sbin/nologin lockstep
fi

# In these scripts $1 is the number of versions that remain installed.
%post
if [ -d /run/systemd/system ]; then
  systemctl daemon-reload
  # The reboot agent keeps running, see packaging/deb/postinst.
  if [ "$1" -gt 1 ]; then systemctl try-restart lockstep.service; fi
  if [ "$1" -gt 1 ]; then systemctl try-restart --no-block lockstep-nginx.service lockstep-exporter.service; fi
fi
if [ "$1" -eq 1 ]; then
  echo 'To set up a secure cluster, run this on one host: lockstep member init'
  echo 'To set up rolling reboots, run this on one host: lockstep reboot init --notify URL'
fi

%preun
if [ "$1" -eq 0 ] && [ -d /run/systemd/system ]; then
  if systemctl is-enabled --quiet lockstep-reboot-agent.service; then
    echo 'The fleet will treat this host as down until you run this on another host:'
    echo "  lockstep reboot decommission $(uname -n)"
  fi
  systemctl disable --now lockstep-backup.timer lockstep.service lockstep-reboot-agent.service lockstep-nginx.service lockstep-exporter.service
fi

%postun
if [ -d /run/systemd/system ]; then systemctl daemon-reload; fi
if [ "$1" -eq 0 ]; then
  for data in /var/lib/lockstep /var/lib/lockstep-reboot-agent /var/backups/lockstep; do
    if [ -d "$data" ]; then echo "The data in $data was kept, because it may be the only copy."; fi
  done
fi
