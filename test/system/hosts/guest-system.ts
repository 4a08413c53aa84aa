/**
 * Turns a copy of the cached Debian into a guest's system, with Lockstep, a web service and a shell
 * for the tests.
 */
import { join } from 'node:path';
import { write } from '../../support/processes/installed-package.ts';
import { temporaryDirectory } from '../../support/processes/processes.ts';
import type { Debian } from './debian.ts';
import { quoted, shell, shellInRoot } from './shell.ts';

export interface ImagePackages {
  /** Undefined if the scenario installs Lockstep itself. */
  readonly installed: string | undefined;
  /** A guest finds this package at `packageUnderTest`. */
  readonly underTest: string;
}

export const packageUnderTest = '/srv/lockstep.deb';
export const webProgram = '/usr/local/bin/web';
export const shellPort = 7000;

const files = {
  'etc/hosts': '127.0.0.1 localhost\n',
  'etc/dpkg/dpkg.cfg.d/guest': 'force-unsafe-io\n',

  'etc/systemd/system/guest-setup.service': `[Unit]
DefaultDependencies=no
Before=sysinit.target systemd-journald.service
[Service]
Type=oneshot
RemainAfterExit=yes
ExecStart=/usr/local/bin/guest-setup
[Install]
WantedBy=sysinit.target
`,

  // A session of ssh would count as a user, for whom the agent delays the reboot.
  'etc/systemd/system/guest-shell.service': `[Service]
ExecStart=/usr/bin/socat TCP-LISTEN:${shellPort},fork,reuseaddr EXEC:/bin/sh,stderr
[Install]
WantedBy=multi-user.target
`,

  // A server that starts a process for each request would keep a guest busy. /download/N takes N
  // seconds.
  [webProgram]: String.raw`#!/usr/bin/perl
use IO::Socket::INET;
$SIG{PIPE} = $SIG{CHLD} = 'IGNORE';
my $server = IO::Socket::INET->new(LocalPort => 8080, Listen => 64, ReuseAddr => 1) or die $!;
while (my $client = $server->accept) {
  my $request = <$client>;
  my $length = 0;
  while (<$client>) { $length = $1 if /^content-length: (\d+)/i; last if /^\r$/ }
  read $client, my $body, $length;
  if (my ($seconds) = $request =~ m{/download/(\d+)}) {
    if (fork) { close $client; next }
    close $server;
    print $client "HTTP/1.1 200 OK\r\nConnection: close\r\nContent-Length: $seconds\r\n\r\n";
    for (1 .. $seconds) { print $client 'x'; sleep 1 }
    exit;
  }
  print $client "HTTP/1.1 200 OK\r\nConnection: close\r\nContent-Length: 3\r\n\r\nok\n";
  close $client;
}
`,
  'etc/systemd/system/web.service': `[Unit]
After=network.target
[Service]
ExecStart=${webProgram}
[Install]
WantedBy=multi-user.target
`,
};

/**
 * Returns the path of the new root file system, which is removed when this process exits.
 * @param setupScript runs early in each boot, and must announce it on the console as
 * `boot ID runs VERSION.`
 */
export async function buildGuestSystem(
  debian: Debian,
  { installed, underTest }: ImagePackages,
  setupScript: string,
): Promise<string> {
  const root = join(temporaryDirectory(), 'root');
  await shell('/', `cp -a ${quoted(debian.root)} ${quoted(root)}`);
  await shell(root, `cp ${quoted(underTest)} .${packageUnderTest}`);
  if (installed !== undefined) {
    await shell(root, `cp ${quoted(installed)} tmp/lockstep.deb`);
    await shellInRoot(root, 'dpkg -i /tmp/lockstep.deb; rm /tmp/lockstep.deb');
  }
  write(root, { ...files, 'usr/local/bin/guest-setup': setupScript });
  await shellInRoot(
    root,
    `chmod +x /usr/local/bin/*
    systemctl enable guest-setup guest-shell web
    truncate -s 0 /etc/machine-id
    rm -f /var/lib/dbus/machine-id`,
  );
  return root;
}
