import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import type { Command } from 'commander';
import { lockstep } from '../../test/support/command.ts';
import { FakeMember } from '../../test/support/members/fake-member.ts';
import { pathOf } from '../src/framework/command-path.ts';
import { processIo } from '../src/framework/io.ts';
import { buildProgram } from '../src/program.ts';
import { invalidAuthUsage } from './support/invalid-auth-usage.ts';
import { invalidMemberUsage } from './support/invalid-member-usage.ts';
import { type InvalidUsage, invalidRebootUsage } from './support/invalid-reboot-usage.ts';

/**
 * For each command: invalid arguments, and the first line of the error or a pattern for the whole
 * error.
 */
const invalidArguments: Readonly<Record<string, readonly InvalidUsage[]>> = {
  serve: [
    ['extra', 'serve takes no arguments'],
    ['--electoin-ms 3', /unknown option '--electoin-ms'\n\(Did you mean --election-ms\?\)/],
    ['--listen', "option '--listen <host:port>' argument missing"],
    ['--listen x', /--listen must be in the form host:port, for example 127\.0\.0\.1:2379/],
    ['--heartbeat-ms 0', /--heartbeat-ms must be a whole number from 10 to 60000 \(got "0"\)/],
    [
      '--config /nowhere.yaml',
      /cannot read the configuration file \/nowhere\.yaml: .*no such file/,
    ],
    [
      '--config /dev/null',
      /\/dev\/null is invalid: the file is empty: add your settings, or omit --config/,
    ],
    ["--config ''", '--config is empty; it must be a file path'],
  ],
  clients: [['--limit 0', /--limit is/]],
  readers: [['', /missing required argument 'folder'/]],
  dev: [
    ['extra', 'dev takes no arguments'],
    ['--members 2', '--members is 2; it must be 1, 3 or 5'],
    ['--members x', /--members is "x"; it must be a whole number/],
    ['--base-port 99999', /--base-port is 99999; it must be between 1 and 65530/],
  ],
  put: [
    ['', /missing required argument 'key'\n {2}usage: lockstep put \[options\] <key> \[value\]/],
    [
      'a b c',
      /put takes at most 2 arguments; got 3\n.*\n {2}Quote the value if it contains spaces\./,
    ],
    ["'' b", /key is not provided; .*\n {2}a key must not be empty/],
    ['a b --prefix', "unknown option '--prefix'"],
    ['a b --lease x', '--lease is "x"; it must be a 64-bit integer'],
    [
      'a b --lease 9',
      /requested lease not found\n {2}run "lockstep lease list" to see the existing leases/,
    ],
    ['a b --ignore-value', 'a value and --ignore-value cannot be used together'],
    [
      'a --ignore-value',
      /key not found\n {2}--ignore-value and --ignore-lease require an existing key/,
    ],
    ['a b --lease 1 --ignore-lease', /--lease and --ignore-lease cannot be used together/],
    ['a b -w table', '"put" does not support --output table; use simple or json'],
    ['-a b', /unknown option '-a'\n {2}Put "--" before a key or value that starts with "-"\./],
  ],
  import: [
    ['- app/ --wait --check', /--wait cannot be used with --dry-run or --check/],
    ['a', /missing required argument 'prefix'\n {2}usage: lockstep import \[options\]/],
    ['- b', /--format/],
    ['a b c', 'import takes at most 2 arguments; got 3'],
    ['/nonexistent b/', 'cannot read /nonexistent: no such file or directory'],
  ],
  copy: [
    ['', "missing required argument 'from'"],
    ['a', "missing required argument 'to'"],
    ['a a/b', '"a" and "a/b" select the same keys'],
    ['a b --yes --check', '--yes and --check cannot be used together'],
    ['a b -w table', '"copy" does not support --output table; use simple or json'],
  ],
  rename: [
    ['', "missing required argument 'from'"],
    ['a a --exact', '"a" and "a" select the same keys'],
    ['a b -w table', '"rename" does not support --output table; use simple or json'],
  ],
  schema: [['sett', /unknown command 'sett'/]],
  'schema set': [
    ['app/', "missing required argument 'file'"],
    ['app/ no-such-schema.json', /no-such-schema\.json/],
  ],
  'schema get': [['', "missing required argument 'prefix'"]],
  'schema list': [
    ['-w table', '"schema list" does not support --output table; use simple or json'],
  ],
  'schema delete': [['', "missing required argument 'prefix'"]],
  erase: [
    ['', "missing required argument 'key'"],
    ['a', 'nothing was erased: erasing cannot be undone, so add --yes to confirm'],
  ],
  history: [
    ['', "missing required argument 'key'"],
    ['a --limit 0', '--limit is "0"; it must be a whole number, 1 or more'],
    ['a -w table', '"history" does not support --output table; use simple or json'],
  ],
  revert: [
    ['a', 'specify exactly one of --rev, --at or --change'],
    ['a --rev 1 --at 2h', 'specify exactly one of --rev, --at or --change'],
    ['a --at soon', /--at is "soon"; it must be a time such as 2h \(ago\)/],
    ['a --rev 0', '--rev is "0"; it must be a whole number, 1 or more'],
    [
      'a --change 7-5',
      'the end of the --change range is "5"; it must be a whole number, 7 or more',
    ],
    ['a --at 2026-11-31', /--at is "2026-11-31"/],
  ],
  export: [
    ['', "missing required argument 'prefix'"],
    [
      'a b.toml',
      'cannot infer the format of b.toml from its name: set --format to json, yaml or env',
    ],
    ['a --upcase', '--upcase requires --format env'],
    ['a / --format json', '/ is not a regular file; omit the file to print the document instead'],
  ],
  files: [
    ['a', /missing required argument 'path'\n {2}usage: lockstep files \[options\]/],
    ['a b --format xml', /argument 'xml' is invalid\. Allowed choices are json, yaml, env\./],
    ['a b --retry', '--retry requires a command after "--"'],
    ['a b --mode 999', '--mode is "999"; it must be an octal number such as 0640'],
    ['a b --upcase', '--upcase requires --format env'],
    ['a b -w table', '"files" does not support --output table; use simple or json'],
  ],
  get: [
    [
      '',
      /missing required argument 'key'\n.*usage: .*\n {2}to select all keys: lockstep get '' --prefix/,
    ],
    ['a b c', 'get takes at most 2 arguments; got 3'],
    ['a b --prefix', 'a range end and --prefix cannot be used together'],
    ['a --prefix --from-key', '--prefix and --from-key cannot be used together'],
    ['a --rev -1', '--rev is "-1"; it must be a whole number, 0 or more'],
    ['a --limit x', '--limit is "x"; it must be a whole number, 0 or more'],
    ['a --order up', '--order is "up"; it must be ASCEND or DESCEND'],
    ['a --sort-by size', /--sort-by is "size"; it must be CREATE, KEY, MODIFY, VALUE or VERSION/],
    ['a --consistency x', /argument 'x' is invalid\. Allowed choices are l, s\./],
    [
      'a --keys-only --print-value-only',
      /--keys-only and --print-value-only cannot be used together/,
    ],
    ['a --keys-only --count-only', /--keys-only and --count-only cannot be used together/],
    ['a --watch --limit 1', /--watch and --limit cannot be used together/],
    ['a --watch --count-only', /--watch and --count-only cannot be used together/],
    ['a --watch --print-value-only', /--watch and --print-value-only cannot be used together/],
    ['a --watch -w table', '"get --watch" does not support --output table; use simple or json'],
    ['a --timeout never', '--timeout is "never"; it must be a duration such as 5s, 500ms or 1m'],
    ['a --timeout 0', '--timeout is "0"; it must be a duration such as 5s, 500ms or 1m'],
    [
      'a --endpoints ,',
      '--endpoints contains no endpoints; use host:port, for example 127.0.0.1:2379',
    ],
    [
      "a --endpoints 'a b'",
      /the endpoint "a b" is not a valid address: use host:port, for example/,
    ],
    ['a -w yaml', /argument 'yaml' is invalid\. Allowed choices are simple, json, table\./],
  ],
  del: [
    [
      '',
      /missing required argument 'key'\n.*usage: .*\n {2}to select all keys: lockstep del '' --prefix/,
    ],
    ['a b c', 'del takes at most 2 arguments; got 3'],
    ['a b --from-key', 'a range end and --from-key cannot be used together'],
    ['a --all', "unknown option '--all'"],
    ['a -w table', '"del" does not support --output table; use simple or json'],
  ],
  txn: [
    ['extra', 'txn takes no arguments'],
    ['--file x', "unknown option '--file'"],
    ['', /unexpected end of input in the compares: terminate each of the three sections/],
    ['-w table', '"txn" does not support --output table; use simple or json'],
  ],
  watch: [
    ['', /missing required argument 'key'\n.*usage: lockstep watch .* \[-- command\.\.\.\]\n/],
    ['a b c', /unexpected argument "c": use --also for more keys, and put "--" before a command/],
    ['a b --prefix', 'a range end and --prefix cannot be used together'],
    ['a --rev x', '--rev is "x"; it must be a whole number, 0 or more'],
    ['a --filter put', /argument 'put' is invalid\. Allowed choices are noput, nodelete\./],
    ['a -w table', '"watch" does not support --output table; use simple or json'],
    ['a --', 'a command must follow "--"'],
    ['a --exit-on-error', '--exit-on-error requires a command after "--"'],
    ['a -w json -- true', /--output json cannot be used with a command/],
    ['a --progress-notify -- true', /--progress-notify cannot be used with a command/],
  ],
  lease: [
    ['', /^Usage: lockstep lease [\s\S]*keep-alive <id> +renew a lease until Ctrl-C/],
    [
      'foo',
      /unknown command 'foo'\n {2}valid commands are grant, keep-alive, timetolive, list, revoke/,
    ],
  ],
  'lease grant': [
    ['', /missing required argument 'ttl'\n {2}usage: lockstep lease grant \[options\] <ttl>/],
    ['5 6', 'grant takes at most 1 argument; got 2'],
    ['10s', 'the TTL is "10s"; it must be a whole number of seconds'],
    ['-5', 'the TTL is "-5"; it must be a whole number of seconds'],
    ['0', 'the TTL is 0; it must be at least 1 second'],
    ['5 --id x', '--id is "x"; it must be a 64-bit integer'],
    ['5 -w table', '"lease grant" does not support --output table; use simple or json'],
  ],
  'lease keep-alive': [
    ['', "missing required argument 'id'"],
    ['x', 'the lease is "x"; it must be a 64-bit integer'],
    [
      '9 --once',
      /lease 9 does not exist .*\n {2}run "lockstep lease list" to see the existing leases/,
    ],
    ['9 -w table', '"lease keep-alive" does not support --output table; use simple or json'],
  ],
  'lease timetolive': [
    ['', "missing required argument 'id'"],
    ['7 8', 'timetolive takes at most 1 argument; got 2'],
    ['x', 'the lease is "x"; it must be a 64-bit integer'],
  ],
  'lease list': [['extra', 'list takes no arguments']],
  'lease revoke': [
    ['', "missing required argument 'id'"],
    ['beef', /the lease is "beef"; .*; for hexadecimal, use 0xbeef/],
    ['9', /requested lease not found\n {2}run "lockstep lease list" to see the existing leases/],
    ['9 -w table', '"lease revoke" does not support --output table; use simple or json'],
  ],
  lock: [
    ['', /missing required argument 'name'\n.*usage: lockstep lock .* \[-- command\.\.\.\]\n/],
    ["''", 'the name "" is empty'],
    ["'' -- true", 'the name "" is empty'],
    ['a sleep 5', 'unexpected argument "sleep"; put "--" before a command'],
    ['-- echo hi', /the name is missing; put it before "--":\n {2}lockstep lock NAME -- COMMAND\n/],
    ['-- ./backup.sh', 'the name is missing; put it before "--":'],
    ['-- -name sleep 5', 'unexpected argument "sleep"; put "--" before a command'],
    ['a --', 'a command must follow "--"'],
    ["a -- ''", 'a command must follow "--"'],
    ['a --ttl 1 -- true', '--ttl is "1"; it must be a whole number of seconds, 2 or more'],
    ['a --ttl 2500ms', '--ttl is "2500ms"; it must be a whole number of seconds, 2 or more'],
    ['a --ttl x', '--ttl is "x"; it must be a duration such as 5s, 500ms or 1m'],
    ['a --wait never', '--wait is "never"; it must be a duration such as 5s, 500ms or 1m'],
    ['a --wait 1s --try -- true', '--wait and --try cannot be used together'],
    ['a --grace 1s', '--grace requires a command after "--"'],
    ['a --grace x -- true', '--grace is "x"; it must be a duration such as 5s, 500ms or 1m'],
    [
      'a --grace 5s -- true',
      /--grace 5s is too long for --ttl 10: .*\. Use --ttl 13 or more, or --grace 4000ms or less/,
    ],
    [
      'a --ttl 2 --grace 501ms -- true',
      /is too long for .* --ttl 3 or more, or --grace 500ms or less/,
    ],
    ['a -w table', '"lock" does not support --output table; use simple or json'],
    ['a -w json -- true', /--output json cannot be used with a command/],
  ],
  semaphore: [
    ['', /^Usage: lockstep semaphore [\s\S]*resize <name> <limit> +change the limit/],
    ['gpu -- true', /unknown command 'gpu'\n {2}valid commands are acquire, resize/],
  ],
  'semaphore acquire': [
    ['', /missing required argument 'name'\n.*usage: lockstep semaphore acquire .* \[-- command/],
    ["'' -- true", 'the name "" is empty'],
    ['a sleep 5', 'unexpected argument "sleep"; put "--" before a command'],
    ['a --', 'a command must follow "--"'],
    ['a --limit x -- true', '--limit is "x"; it must be a whole number, 0 or more'],
    ['a --limit -1 -- true', '--limit is "-1"; it must be a whole number, 0 or more'],
    ['a --weight 0 -- true', '--weight is "0"; it must be a whole number, 1 or more'],
    ['a --weight 1.5', '--weight is "1.5"; it must be a whole number, 1 or more'],
    ['a --ttl 1 -- true', '--ttl is "1"; it must be a whole number of seconds, 2 or more'],
    ['a --wait never', '--wait is "never"; it must be a duration such as 5s, 500ms or 1m'],
    ['a --wait 1s --try', '--wait and --try cannot be used together'],
    ['a --grace 1s', '--grace requires a command after "--"'],
    ['a -w table', '"semaphore acquire" does not support --output table; use simple or json'],
    ['a -w json -- true', /--output json cannot be used with a command/],
  ],
  'semaphore resize': [
    ['', "missing required argument 'name'"],
    ['a', "missing required argument 'limit'"],
    ['a 1 2', 'resize takes at most 2 arguments; got 3'],
    ["'' 1", 'the name "" is empty'],
    ['a many', 'the limit is "many"; it must be a whole number, 0 or more'],
    ['a -1', 'the limit is "-1"; it must be a whole number, 0 or more'],
    ["a ''", 'the limit is ""; it must be a whole number, 0 or more'],
    ['a 1 -w table', '"semaphore resize" does not support --output table; use simple or json'],
  ],
  elect: [
    ['', /missing required argument 'name'\n.*usage: lockstep elect .* \[-- command\.\.\.\]\n/],
    ["'' x", 'the name "" is empty'],
    ['a.candidates x', /the name "a\.candidates" ends with "\.candidates"/],
    ['a', 'missing candidate value; to watch the election without campaigning, use --listen'],
    [
      'a -- true',
      'missing candidate value; to watch the election without campaigning, use --listen',
    ],
    ['a x sleep 5', 'unexpected argument "sleep"; put "--" before a command'],
    ['-- node server.js --verbose', 'the name is missing; put it before "--":'],
    ['a x --', 'a command must follow "--"'],
    ['a x --listen', '--listen does not take a value or a command'],
    ['a --listen -- true', '--listen does not take a value or a command'],
    ['a x --priority high', '--priority is "high"; it must be a whole number'],
    ['a x --priority 1.5', '--priority is "1.5"; it must be a whole number'],
    ['a x --ttl 1 -- true', '--ttl is "1"; it must be a whole number of seconds, 2 or more'],
    ['a x --wait never', '--wait is "never"; it must be a duration such as 5s, 500ms or 1m'],
    ['a x --grace 1s', '--grace requires a command after "--"'],
    ['a x -w table', '"elect" does not support --output table; use simple or json'],
    ['a x -w json -- true', /--output json cannot be used with a command/],
  ],
  inspect: [
    [
      '',
      /^Usage: lockstep inspect [\s\S]*lock \[name\] +list active locks, or show a lock's holder and waiters/,
    ],
    ['foo', /unknown command 'foo'\n {2}valid commands are lock, rwlock, semaphore, election/],
  ],
  jobs: [
    ['a b', /unknown action "a": expected run, pause, resume or remove/],
    ['run a b', 'jobs takes at most 2 arguments; got 3'],
    ['pause a -w table', /does not support --output table/],
  ],
  unlock: [
    ["''", 'the name "" is empty'],
    ['a --holder first', /--holder/],
  ],
  'inspect election': [
    ['', "missing required argument 'name'"],
    ['a b', 'election takes at most 1 argument; got 2'],
    ["''", 'the name "" is empty'],
  ],
  'inspect rwlock': [
    ['', "missing required argument 'name'"],
    ['a b', 'rwlock takes at most 1 argument; got 2'],
    ["''", 'the name "" is empty'],
  ],
  'inspect semaphore': [
    ['', "missing required argument 'name'"],
    ['a b', 'semaphore takes at most 1 argument; got 2'],
    ["''", 'the name "" is empty'],
    [
      'a',
      /the semaphore "a" does not exist.*\n {2}set a limit with --limit, or with "lockstep semaphore resize NAME LIMIT"/,
    ],
  ],
  'inspect lock': [
    ['a b', 'lock takes at most 1 argument; got 2'],
    ["''", 'the name "" is empty'],
  ],
  exporter: [
    ['extra', 'exporter takes no arguments'],
    ['--listen 9379', '--listen is "9379"; expected HOST:PORT, such as 127.0.0.1:9379'],
  ],
  ...invalidRebootUsage,
  ...invalidAuthUsage,
  'reboot serve': [
    ['extra', 'serve takes no arguments'],
    [
      '--listen 3333',
      /"3333" is not a valid address; expected something like 127\.0\.0\.1:3333 or \[::1\]:3333/,
    ],
    ['--listen 127.0.0.1:99999', /"127\.0\.0\.1:99999" is not a valid address/],
    ['--listen 203.0.113.1:3333', /cannot listen on 203\.0\.113\.1:3333: this machine has no such/],
    ['--hold x', '--hold is "x"; it must be a duration such as 5s, 500ms or 1m'],
    ['--hold 999ms', '--hold is "999ms"; it must be between 1s and 25m'],
    ['--hold 26m', '--hold is "26m"; it must be between 1s and 25m'],
    ['--notify chat.example', /"chat\.example" is not a valid URL; expected something like https:/],
    [
      '--notify ftp://chat.example',
      'the webhook URL for chat.example must start with http:// or https://, not ftp://',
    ],
    ['--notify http://a.example/ --notify http://a.example', /the same webhook is specified twice/],
    ['--cert-file x', '--cert-file and --key-file must be used together'],
    ['--key-file x', '--cert-file and --key-file must be used together'],
    ['--client-ca x', '--client-ca requires --cert-file and --key-file'],
    ['--client-cert-groups', '--client-cert-groups requires --client-ca'],
    [
      '--cert-file a --key-file b --client-cert-groups',
      /--client-cert-groups requires --client-ca/,
    ],
    [
      '--cert-file /nowhere.pem --key-file /nowhere.pem',
      /cannot read --cert-file \/nowhere\.pem: .*no such file/,
    ],
    ['-w table', '"reboot serve" does not support --output table; use simple or json'],
  ],
  'reboot fleetlock': [
    ['', /^Usage: lockstep reboot fleetlock [\s\S]*unlock +release a slot in a group/],
    ['release', /unknown command 'release'\n {2}valid commands are lock, unlock/],
  ],
  'reboot fleetlock lock': [
    ['', "required option '--url <url>' not specified"],
    ['--url http://a --id x', "required option '--group <name>' not specified"],
    ['--url http://a --group web', "required option '--id <text>' not specified"],
    [
      '--url a:1 --group web --id x',
      '--url is "a:1"; it must be a URL such as http://127.0.0.1:3333',
    ],
    [
      '--url http://a --group web_1 --id x',
      /--group is "web_1"; it must consist of letters, digits/,
    ],
    ["--url http://a --group web --id ' '", '--id is empty; specify an ID for the slot holder'],
    [
      '--url http://a --group web --id x --wait y',
      /--wait is "y"; it must be a duration such as 5s/,
    ],
    [
      '--url http://a --group web --id x --token-file /nowhere',
      /cannot read --token-file \/nowhere/,
    ],
    ['--url http://a --group web --id x extra', 'lock takes no arguments'],
    [
      '--url http://a --group web --id x -w table',
      /"reboot fleetlock lock" does not support --output table/,
    ],
  ],
  'reboot fleetlock unlock': [
    ['', "required option '--url <url>' not specified"],
    ['--url http://a --group web --id x --wait 1s', "unknown option '--wait'"],
    ["--url http://a --group '' --id x", /--group is ""; it must consist of letters, digits/],
    [
      '--url http://a --group web --id x -w table',
      /"reboot fleetlock unlock" does not support --output table/,
    ],
  ],
  endpoint: [
    ['', /^Usage: lockstep endpoint [\s\S]*health +check the health of each endpoint/],
    [
      'helth',
      /unknown command 'helth'\n\(Did you mean health\?\)\n {2}valid commands are status, health/,
    ],
  ],
  'endpoint status': [['extra', 'status takes no arguments']],
  'endpoint health': [['extra', 'health takes no arguments']],
  status: [
    ['extra', 'status takes no arguments'],
    ['--clustr', /unknown option '--clustr'\n\(Did you mean --cluster\?\)/],
  ],
  health: [['extra', 'health takes no arguments']],
  ...invalidMemberUsage,
  'move-leader': [
    [
      '',
      /missing required argument 'member'\n {2}usage: lockstep move-leader \[options\] <member>/,
    ],
    ['a b', 'move-leader takes at most 1 argument; got 2'],
    ['other', 'unknown member "other"; the members are m1 (1)'],
    ['m1 -w table', '"move-leader" does not support --output table; use simple or json'],
  ],
  certs: [['foo', /unknown command 'foo'/]],
  'certs dev': [
    ['--hosts a:1', /--hosts contains "a:1", which is not a hostname or IP address/],
    ['x', 'dev takes no arguments'],
  ],
  usage: [['a/ b/', 'usage takes at most 1 argument; got 2']],
  compact: [
    ['', "missing required argument 'revision'"],
    ['1 2', 'compact takes at most 1 argument; got 2'],
    ['x', 'the revision is "x"; it must be a whole number, 1 or more'],
    ['0', 'the revision is "0"; it must be a whole number, 1 or more'],
    [
      '99',
      /required revision is a future revision\n {2}run "lockstep status" to see the current revision/,
    ],
    ['1 -w table', '"compact" does not support --output table; use simple or json'],
  ],
  alarm: [
    ['', /^Usage: lockstep alarm [\s\S]*disarm +clear all alarms/],
    ['foo', /unknown command 'foo'\n {2}valid commands are list, disarm/],
  ],
  'alarm list': [['extra', 'list takes no arguments']],
  'alarm disarm': [['extra', 'disarm takes no arguments']],
  completion: [
    ['', "missing required argument 'shell'"],
    ['tcsh', "invalid shell 'tcsh'. Allowed choices are bash, zsh, fish."],
    ['bash zsh', 'completion takes at most 1 argument; got 2'],
  ],
  help: [
    [
      'foo',
      /no help for "foo"; valid topics are commands, exit-codes, environment, or any command/,
    ],
    ['lease foo', /no help for "lease foo"; valid commands are grant, keep-alive/],
    ['put x', 'no help for "put x"; put has no subcommands'],
  ],
};

const unknownCommands: readonly InvalidUsage[] = [
  ['undo', /To undo changes: lockstep revert/],
  ['put a b --ttl 10', /lockstep lease grant SECONDS/],
  [
    'serve --port 3000',
    /'--port'\n {2}To set the listen address: lockstep serve --listen HOST:PORT/,
  ],
  ['set a b', /unknown command 'set'\n {2}To write a key: lockstep put KEY VALUE/],
  ['constructor', /unknown command 'constructor'\n {2}common commands are/],
  ['pt a', /unknown command 'pt'\n\(Did you mean put\?\)/],
  ['ls', /unknown command 'ls'\n {2}To list all keys: lockstep get '' --prefix --keys-only/],
  // The first help does not show these two.
  ['snapshto', /unknown command 'snapshto'\n\(Did you mean snapshot\?\)/],
  ['migrat', /unknown command 'migrat'\n\(Did you mean migrate\?\)/],
  [
    'mutex x',
    /unknown command 'mutex'\n {2}common commands are reboot, lock, .*, status\n {2}"lockstep help commands" lists all/,
  ],
  ['--endpoint x', /unknown option '--endpoint'\n\(Did you mean --endpoints\?\)/],
  ['get --timeout', "option '--timeout <duration>' argument missing"],
];

function wordsOf(line: string): string[] {
  return [...line.matchAll(/'([^']*)'|(\S+)/g)].map(([, quoted, bare]) => quoted ?? bare ?? '');
}

/** Asserts that the command exits with 1, prints nothing to standard output and changes nothing. */
async function assertRefuses(
  t: TestContext,
  command: string,
  rows: readonly InvalidUsage[],
): Promise<void> {
  const member = await FakeMember.start();
  t.after(() => member.stop());
  const env = { LOCKSTEP_ENDPOINTS: member.address };
  for (const [line, expected] of rows) {
    const args = [...wordsOf(command), ...wordsOf(line)];
    const { exitCode, stdout, stderr } = await lockstep(args, { env });
    const what = `lockstep ${args.join(' ')}: ${stderr}`;
    if (typeof expected === 'string')
      assert.equal(stderr.split('\n')[0], `lockstep: ${expected}`, what);
    else assert.match(stderr, expected, what);
    assert.deepEqual([exitCode, stdout.toString()], [1, ''], what);
  }
  assert.equal(member.store.revision, 1, 'nothing was changed');
}

for (const [command, rows] of Object.entries(invalidArguments)) {
  test(`lockstep ${command} refuses invalid arguments, with a next step`, (t) =>
    assertRefuses(t, command, rows));
}

test('lockstep refuses unknown commands and options, and suggests known ones', (t) =>
  assertRefuses(t, '', unknownCommands));

test('invalidArguments has an entry for every command', () => {
  const all = (command: Command): string[] =>
    command.commands.flatMap((one) => [pathOf(one).join(' '), ...all(one)]);
  assert.deepEqual(
    Object.keys(invalidArguments).sort(),
    all(buildProgram(processIo).command).sort(),
  );
});
