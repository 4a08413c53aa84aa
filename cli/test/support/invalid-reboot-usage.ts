/**
 * The arguments after the command, and the expected first line of the error or a pattern for the
 * whole error.
 */
export type InvalidUsage = readonly [line: string, says: string | RegExp];

/**
 * Command lines with missing, extra, malformed or contradictory arguments, by command, for
 * `lockstep reboot`.
 */
export const invalidRebootUsage: Readonly<Record<string, readonly InvalidUsage[]>> = {
  reboot: [
    ['', /^Usage: lockstep reboot [\s\S]*decommission <host> +remove a host/],
    [
      'web-1',
      /unknown command 'web-1'\n {2}common commands are init, join, status, run, pause, resume, now\n {2}"lockstep help commands" lists all/,
    ],
  ],
  'reboot status': [
    ['a b', 'status takes at most 1 argument; got 2'],
    ['a --label rack=r7', 'a host and --label cannot be used together'],
    ['a --group web', 'a host and --group cannot be used together'],
    ['--watch -w table', '--watch does not support --output table; use simple or json'],
    ['nobody', /unknown host "nobody"; "lockstep reboot status" lists all hosts/],
    ["''", /invalid host ID ""; use 1 to 256 characters/],
    ['--group web', 'unknown group "web"; no groups are declared'],
  ],
  'reboot history': [
    ['extra', 'history takes no arguments'],
    ['--limit 0', '--limit is "0"; it must be a whole number, 1 or more'],
    ['--follow -w table', '--follow does not support --output table; use simple or json'],
  ],
  'reboot groups': [
    ['', /^Usage: lockstep reboot groups [\s\S]*set .*<name> +declare a group/],
    ['web', /unknown command 'web'\n {2}valid commands are set, get/],
  ],
  'reboot groups set': [
    ['', "missing required argument 'name'"],
    ["'' --limit 1", 'invalid group ""; use 1 to 64 letters, digits, ".", "_" and "-"'],
    ['a/b --limit 1', 'invalid group "a/b"; use 1 to 64 letters, digits, ".", "_" and "-"'],
    ['web', 'group web needs a limit on how many of its hosts may be down at the same time'],
    [
      'web --limit 0',
      '--limit: invalid limit "0": the minimum is 1; to stop all reboots in a group, pause it instead',
    ],
    ['web --limit -1', '--limit: invalid limit "-1": the minimum is 1'],
    ['web --limit 150%', '--limit: invalid limit "150%": the maximum is 100%'],
    ['web --limit x', /--limit: invalid limit "x": use a whole number of hosts, such as 2, or/],
    ["web --limit 1 --window 'Fri 25:00-26:00'", /window "Fri 25:00-26:00"/],
    ["web --limit 1 --blackout 'Foo 01:00-02:00'", /blackout "Foo 01:00-02:00"/],
    ['web --limit 1 --time-zone Mars/Base', /Mars\/Base/],
    [
      "web --window 'daily 01:00-02:00' --no-windows",
      '--window and --no-windows cannot be used together',
    ],
    [
      "web --blackout 'daily 01:00-02:00' --no-blackouts",
      '--blackout and --no-blackouts cannot be used together',
    ],
    ['web --check tcp:1:1 --no-checks', '--check and --no-checks cannot be used together'],
    ['web --limit 1 --check ping', /--check: "ping" is not a valid check; use one of unit:<name>/],
    ['web --limit 1 --check tcp:host', /--check: .*tcp:host/],
    ['web --limit 1 --condition unit:a.service', /--condition: .* is specific to one host/],
    ['web --limit 1 --condition alerts:prometheus', /--condition: .*needs a full URL/],
    ['web --condition tcp:1:1 --no-conditions', /--condition and --no-conditions cannot be/],
    ['web --limit 1 --gap x', '--gap is "x"; it must be a duration such as 5s, 500ms or 1m'],
    ['web --limit 1 --soak -1', '--soak is "-1"; it must be a duration such as 5s, 500ms or 1m'],
    ['web --limit 1 --boots-max 0', '--boots-max is "0"; it must be a whole number, 1 or more'],
    ['web --limit 1 --break-after x', '--break-after is "x"; it must be a whole number, 0 or more'],
    ['web --limit 1 --priority high', '--priority is "high"; it must be a whole number'],
    ['web --limit 1 --canary early', /unknown group "early"; no groups are declared/],
    ['web --canary-for x', '--canary-for is "x"; it must be a duration such as 5s, 500ms or 1m'],
    ['web --token-file /nowhere', /cannot read --token-file \/nowhere: .*no such file/],
    ['web --token-file /dev/null', '--token-file /dev/null is empty'],
    [
      'web --token-file /dev/null --no-token',
      '--token-file and --no-token cannot be used together',
    ],
    [
      'web --limit 1 -w table',
      '"reboot groups set" does not support --output table; use simple or json',
    ],
  ],
  'reboot groups get': [
    ['a b', 'get takes at most 1 argument; got 2'],
    ['web', 'unknown group "web"; no groups are declared'],
  ],
  'reboot groups open': [
    ['', 'specify either a group or --all'],
    ['web --all', 'specify either a group or --all'],
    ['web', 'rebooting outside the maintenance windows requires a reason'],
    ['web --reason CVE', /group web is not declared/],
    ['web --reason CVE --for 14', /--for is 14; add a unit, such as 14h or 14d/],
    ['web --reason CVE --for x', '--for is "x"; it must be a duration such as 5s, 500ms or 1m'],
  ],
  'reboot groups close': [
    ['', 'specify either a group or --all'],
    ['web --all', 'specify either a group or --all'],
    ['web', /group web is not declared/],
  ],
  'reboot groups remove': [
    ['', "missing required argument 'name'"],
    ['a b', 'remove takes at most 1 argument; got 2'],
    ['web', 'unknown group "web"; no groups are declared'],
  ],
  'reboot fleet': [['limit', /unknown command 'limit'\n {2}valid commands are set, get/]],
  'reboot fleet set': [
    ['extra', 'set takes no arguments'],
    ['--limit 0%', /--limit: invalid limit "0%"/],
    ['--zone-limit 101%', /--zone-limit: invalid limit "101%"/],
    ['--gap never', '--gap is "never"; it must be a duration such as 5s, 500ms or 1m'],
    ['-w table', '"reboot fleet set" does not support --output table; use simple or json'],
  ],
  'reboot fleet get': [['extra', 'get takes no arguments']],
  'reboot pause': [
    ['--host a --host b', /This option takes a single value/],
    ['', 'missing target; specify one of --host, --label, --group, --os-version or --all'],
    ['web', 'pause takes no arguments'],
    [
      '--all --group web',
      'more than one target; specify one of --host, --label, --group, --os-version or --all',
    ],
    ['--group web', /unknown group "web"; no groups are declared/],
    ['--host nobody', /unknown host "nobody"/],
    ["--os-version ''", /the version is empty/],
    ['--label rack', '--label: "rack" is not a valid label; use NAME=VALUE, such as rack=r7'],
    ['--label rack=r7', /no host has the label rack=r7/],
    ['--all --for soon', '--for is "soon"; it must be a duration such as 5s, 500ms or 1m'],
    ['--all -w table', '"reboot pause" does not support --output table; use simple or json'],
  ],
  'reboot run': [
    ['', /specify a command after "--"/],
    ['web-1 -- true', /specify a command after "--"/],
    ['--wait soon -- true', /--wait is "soon"/],
  ],
  'reboot resume': [
    ['', 'missing target; specify one of --host, --label, --group, --os-version or --all'],
    [
      '--host a --all',
      'more than one target; specify one of --host, --label, --group, --os-version or --all',
    ],
  ],
  'reboot patched': [
    ['--output table', /table/],
    ['web', 'patched takes no arguments'],
    ['--package openssl', /"openssl" is not NAME>=VERSION; quote it for the shell/],
    ['--package openssl=3.0', /is not NAME>=VERSION/],
    ['--package linux-image-amd64>=6.1.129-1', /use 'linux>=VERSION'/],
    ['--package a>=1 --package b>=1', /takes a single value/],
  ],
  'reboot now': [
    ['', 'missing host; specify a host or --group'],
    ['--group web --ignore-windows', /only applies to a single host/],
    ['nobody', /unknown host "nobody"/],
    ['a b', 'now takes at most 1 argument; got 2'],
    ['a --ignore-windows', '--ignore-windows requires --reason, which is recorded in the history'],
  ],
  'reboot release': [
    ['', "missing required argument 'host'"],
    ['a', 'missing --reason; releasing a slot requires a reason, which is recorded in the history'],
    [
      "a --reason ' '",
      'missing --reason; releasing a slot requires a reason, which is recorded in the history',
    ],
    ['nobody --reason x', /unknown host "nobody"/],
  ],
  'reboot confirm': [
    ['', "missing required argument 'host'"],
    ['nobody', /unknown host "nobody"/],
    ['a -w table', '"reboot confirm" does not support --output table; use simple or json'],
  ],
  'reboot decommission': [
    ['', "missing required argument 'host'"],
    ['nobody', /unknown host "nobody"/],
  ],
  'reboot init': [
    ['web', 'init takes no arguments'],
    ['--dry-run', /^lockstep: missing --notify URL: without a webhook, nobody is alerted/],
    ['--notify chat.example', /"chat.example" is not a valid URL/],
    [
      '--no-notify --address 10.0.0.1',
      "--address only applies to this host's member, but LOCKSTEP_ENDPOINTS points to an existing store",
    ],
    ['--no-notify --dry-run --group a/b', /invalid group "a\/b"/],
  ],
  'reboot join': [
    ['', "missing required argument 'token'"],
    [
      'secret',
      /^lockstep: expected a join token \(starting with lockstep-join-\) or a file containing one;/,
    ],
    ['lockstep-join-H4sIAAAA', /^lockstep: the token is truncated or corrupt;/],
  ],
  'reboot nginx': [
    ['web.servers --health-port 0', '--health-port is "0"; use a port from 1 to 65535'],
  ],
  'reboot end-trial-boots': [['now', 'end-trial-boots takes no arguments']],
  'reboot agent-role': [
    ['', "missing required argument 'host'"],
    ['web-9', 'unknown host "web-9"; if it has not registered yet, specify its group with --group'],
    ['web-9 --group web', 'unknown group "web"; no groups are declared'],
    ['a b', 'agent-role takes at most 1 argument; got 2'],
    ['a -w table', '"reboot agent-role" does not support --output table; use simple or json'],
  ],
  'reboot import': [
    ['', "missing required argument 'from'"],
    ['kured x', "invalid from 'kured'. Allowed choices are locksmith, airlock."],
    ['locksmith /nowhere', /cannot read \/nowhere: .*no such file/],
    ['locksmith /dev/null', /^lockstep: the file is not valid JSON: /],
    [
      'locksmith /dev/null --group-map web',
      /--group-map is "web"; it must be THERE=HERE, such as old\.web=web/,
    ],
    [
      'locksmith /dev/null -w table',
      '"reboot import" does not support --output table; use simple or json',
    ],
  ],
  'reboot agent': [
    [
      '--group web --id a --install yum',
      /"yum" is not a valid install method; use apt, dnf or command:LINE/,
    ],
    ['--group web --id a --trial-boot --root /host', /--trial-boot modifies this machine/],
    ['', /required option '--group <name>' not specified/],
    ["--group ''", 'invalid group ""; use 1 to 64 letters, digits, ".", "_" and "-"'],
    ["--group web --id ' '", 'invalid host ID " "; use 1 to 256 characters'],
    [
      '--group web --id a --source rumour',
      /--source: "rumour" is not a valid source; use one of debian/,
    ],
    ['--group web --id a --source file:run', /--source: a "file:" source needs an absolute path/],
    [
      '--group web --id a --check ping',
      /--check: "ping" is not a valid check; use one of unit:<name>/,
    ],
    [
      "--group web --id a --drain ''",
      '--drain is empty; specify a shell command or omit the option',
    ],
    [
      "--group web --id a --reboot-command ' '",
      '--reboot-command is empty; specify a shell command or omit the option',
    ],
    ["--group web --id a --zone ''", '--zone is empty; specify a value or omit the option'],
    [
      '--group web --id a --hook-timeout 0',
      '--hook-timeout is "0"; it must be a duration such as 5s, 500ms or 1m',
    ],
    [
      '--group web --id a --hook-timeout 600h',
      '--hook-timeout is "600h"; it must be at most 576h (24 days)',
    ],
    ['--group web --id a --poll x', '--poll is "x"; it must be a duration such as 5s, 500ms or 1m'],
    [
      '--group web --id a --ttl 1s',
      '--ttl is "1s"; it must be a whole number of seconds, 5 or more',
    ],
    [
      '--group web --id a --state-dir /dev/null/x',
      /cannot use state directory \/dev\/null\/x .*--state-dir/,
    ],
    [
      '--group web --id a --dry-run --boot-id-file /nowhere',
      /\/nowhere does not exist; the boot ID is required/,
    ],
    [
      '--group web --id a -w table',
      '"reboot agent" does not support --output table; use simple or json',
    ],
  ],
};
