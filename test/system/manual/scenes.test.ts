/**
 * Types the `console` and `crontab` blocks of the manual, which need other hosts, files or an
 * earlier state.
 */
import assert from 'node:assert/strict';
import { mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { dirname } from 'node:path';
import { describe, test } from 'node:test';
import { files, root } from '../../lint/sources.ts';
import { write } from '../../support/processes/installed-package.ts';
import { until } from '../../support/processes/processes.ts';
import { blocksOf, codeOf, commandsOf } from './blocks.ts';
import { type Running, Shell, type Variables } from './shell.ts';

const typed = new Set<string>();

/** Declares a test that types the blocks of these sections. */
function scene<const Sections extends readonly string[]>(
  name: string,
  sections: Sections,
  run: (shell: Shell, ...sections: Sections) => Promise<void>,
): void {
  for (const section of sections) typed.add(section);
  test(name, async (t) => run(await Shell.open(t), ...sections));
}

function writeFile(shell: Shell, path: string, text: string): void {
  const own = shell.translate(` ${path}`).trim();
  mkdirSync(dirname(own), { recursive: true });
  writeFileSync(own, shell.translate(text), { mode: 0o755 });
}

/** Returns the variables in lines such as `NAME="value"`. */
function variablesIn(text: string): Variables {
  const found = [...text.matchAll(/^(?:export )?(LOCKSTEP_\w+)="?([^"\n]*)/gm)];
  return Object.fromEntries(found.map(([, name, value]) => [name, value]));
}

function eventually(shell: Shell, command: string, pattern: RegExp): Promise<boolean> {
  return until(`${command} prints ${pattern}`, async () => pattern.test(await shell.run(command)));
}

const clusters = 'docs/operate/clusters.md';
const rebuild = 'docs/operate/recovery.md: Rebuild from a surviving member';
const threeMembers = `${clusters}: Start three members`;

async function startThree(shell: Shell): Promise<Running[]> {
  const [serve, exported = '', status = ''] = commandsOf(threeMembers);
  const members = await Promise.all(
    ['a', 'b', 'c'].map((name, at) => {
      const own = serve
        .replace('--name a', `--name ${name}`)
        .replaceAll('listen 10.0.0.1', `listen 10.0.0.${at + 1}`);
      return shell.serve(own, { LOCKSTEP_DATA_DIR: name });
    }),
  );
  shell.export(variablesIn(shell.translate(exported)));
  await eventually(shell, status, /(│ (leader|follower) .*){3}/s);
  return members;
}

/** Runs a command that prints the settings of a new member, and starts that member. */
async function addMember(shell: Shell, command: string, dataDir: string): Promise<Running> {
  // A change is refused until the members have been connected for a moment.
  const printed = await until(command, () => shell.run(command));
  const serve = `lockstep serve --listen 10.0.0.4:2379 --data-dir ${dataDir}`;
  const member = await shell.serve(serve, variablesIn(printed));
  await eventually(shell, 'lockstep member list', /started, d, .*voter/);
  return member;
}

describe('the manual', { concurrency: 2 }, () => {
  scene(
    'changes the members of a cluster',
    [
      `${clusters}: Add, move or remove a member`,
      `${clusters}: Transfer leadership`,
      `${clusters}: Replace a member`,
      threeMembers,
    ],
    async (shell, changes, leader, replacement) => {
      const [, b] = await startThree(shell);
      const [add, ...later] = commandsOf(changes);
      const added = await addMember(shell, add, 'added');
      for (const command of later) await until(command, () => shell.run(command));
      await added.stop('SIGKILL');
      assert.match(await shell.run(commandsOf(leader)[0]), /leadership transferred to b/);
      await addMember(shell, commandsOf(replacement)[0], 'replacement');
      assert.equal(await b?.exit, '1');
    },
  );

  scene(
    'runs the jobs of crontabs, and recovers from the last member',
    [
      'docs/guide/scheduled-jobs.md: Run a cron job on one host',
      'docs/operate/backup.md: Schedule backups',
      rebuild,
    ],
    async (shell, jobs, backups, recovery) => {
      const members = await startThree(shell);
      const cron = (section: string): Promise<string> => {
        const [crontab] = codeOf(section, 'crontab');
        const [, command = ''] = /^0 (?:\S+ +){4}(.*)$/m.exec(crontab) ?? [];
        return shell.run(command, { LOCKSTEP_ENDPOINTS: '', ...variablesIn(crontab) });
      };
      writeFile(shell, '/opt/jobs/backup.sh', '#!/bin/sh\n');
      writeFile(shell, '/opt/jobs/prune.sh', '#!/bin/sh\necho ran >> runs\n');
      await Promise.all([jobs, jobs, jobs].map(cron));
      assert.equal(readFileSync(`${shell.folder}/opt/jobs/runs`, 'utf8'), 'ran\n');

      mkdirSync(`${shell.folder}/srv/backups`, { recursive: true });
      const schedule = shell.start(commandsOf(backups)[0]);
      await schedule.said(/\.snap/);
      assert.equal(await schedule.stop(), '0');
      // A snapshot in the same second would get the same name.
      for (const name of readdirSync(`${shell.folder}/srv/backups`))
        rmSync(`${shell.folder}/srv/backups/${name}`);
      await cron(backups);
      assert.ok(readdirSync(`${shell.folder}/srv/backups`).length > 0);

      await shell.run('lockstep put color blue --endpoints 10.0.0.1:2379');
      await Promise.all(members.map((member) => member.stop('SIGKILL')));
      const [look, recover = '', serve] = commandsOf(recovery);
      const looked = shell.start(look);
      assert.equal(await looked.exit, '1', looked.describe());
      await shell.run(recover);
      await shell.serve(serve);
      await eventually(shell, 'lockstep get color', /blue/);
    },
  );

  scene(
    'shows who holds a lock and who leads',
    [
      'docs/guide/lock-timeouts.md: See who holds a lock',
      'docs/guide/leader-election.md: Find the leader',
    ],
    async (shell, locks, elections) => {
      await shell.serveNewCluster();
      for (const [command, inspect] of [
        ['lockstep lock nightly', commandsOf(locks)[0]],
        ['lockstep elect billing address', commandsOf(elections)[0]],
      ] as const) {
        await shell.start(`${command} --identity web-1`).said(/\//);
        shell.start(`${command} --identity web-2`);
        await eventually(shell, inspect, /web-2/);
      }
      const form = (text: string) => text.replace('10.0.0.7:8080', 'address').replace(/\d+/g, '0');
      for (const section of [locks, elections]) {
        const shown = codeOf(section)[0].replace(/^.*\n/, '');
        assert.equal(form(await shell.run(commandsOf(section)[0])), form(shown));
      }
      const [, listen = '', curl = ''] = commandsOf(elections);
      await shell.start(listen).said(/^billing\/.*\naddress/);
      assert.match(await shell.run(curl), /"identity":"web-1"/);
    },
  );

  scene(
    'frees a stuck lock, and pauses a job',
    [
      'docs/guide/lock-timeouts.md: Release a stuck lock',
      'docs/guide/scheduled-jobs.md: Pause or trigger a job',
    ],
    async (shell, locks, jobs) => {
      await shell.serveNewCluster();
      await shell.start('lockstep lock nightly --identity web-1').said(/\//);
      const [, token] = /token (\d+)/.exec(await shell.run('lockstep inspect lock nightly')) ?? [];
      const freed = await shell.run(`${commandsOf(locks)[0]} --holder ${token} --yes`);
      assert.match(freed, /has stopped and no longer holds the lock/);
      await shell.run('lockstep put nightly.last-run {}');
      const shown = codeOf(jobs)[0].replace(/^\$.*\n/gm, '');
      assert.equal(await shell.run(commandsOf(jobs).join('\n')), shown);
    },
  );

  scene('holds a lock from the program in the README', [], async (shell) => {
    await shell.serveNewCluster();
    await shell.run(`mkdir node_modules; ln -s '${root}' node_modules/lockstep`);
    writeFileSync(`${shell.folder}/job.mjs`, codeOf('README.md: Take a distributed lock', 'ts')[0]);
    assert.match(await shell.run(`'${process.execPath}' job.mjs`), /fencing token \d+\n$/);
  });

  scene('runs the replacement for Redlock, which times out on a held lock', [], async (shell) => {
    await shell.serveNewCluster();
    await shell.run(`mkdir node_modules; ln -s '${root}' node_modules/lockstep`);
    const [code] = codeOf('docs/extras/redlock.md: Replace `using` with `mutex.run`', 'ts');
    writeFileSync(`${shell.folder}/order.mjs`, code);
    const run = async (): Promise<string> => {
      const program = shell.start(`'${process.execPath}' order.mjs`);
      const exit = await program.exit;
      return `${exit} ${/^(shipped$|\w+Error\b)/m.exec(program.output())?.[0]}`;
    };
    assert.equal(await run(), '0 shipped');
    await shell.start('lockstep lock orders:42').said(/\//);
    assert.equal(await run(), '1 DeadlineError');
  });

  scene(
    'lets the user of a subfolder read the types of the document',
    ['docs/extras/folders.md: Permissions for subfolders'],
    async (shell, permissions) => {
      await shell.serveNewCluster();
      await shell.run(`echo '{"db": {"pin": "1234"}}' | lockstep import - app/ --format json --yes
        lockstep role add db; lockstep role grant-permission db readwrite app/db/ --prefix
        lockstep user add ada:secret; lockstep user grant-role ada db
        ${commandsOf(permissions)[0].replace('ROLE', 'db')}
        lockstep user add root:secret; lockstep auth enable`);
      const exported = await shell.run('lockstep export app/db/ --user ada:secret');
      assert.deepEqual(JSON.parse(exported), { pin: '1234' });
    },
  );

  const security = 'docs/operate/security.md';
  scene(
    'starts a member from a file, frees its quota, and sets a new password of root',
    [
      `${clusters}: Use a configuration file`,
      'docs/operate/sizing.md: When the quota is full',
      `${security}: Reset the root password`,
    ],
    async (shell, configuration, quota, forgotten) => {
      const [settings] = codeOf(configuration, 'yaml');
      const [serve, check = ''] = commandsOf(configuration);
      writeFile(shell, '/etc/lockstep/member.yaml', settings);
      assert.match(await shell.run(check), /a new cluster of "a", "b", "c"/);
      writeFile(shell, '/etc/lockstep/member.yaml', settings.replace(/^ {2}[bc]:.*\n/gm, ''));
      const member = await shell.serve(serve);
      shell.export({ LOCKSTEP_ENDPOINTS: shell.translate('10.0.0.1:2379') });
      await shell.run('lockstep put old/a 1');
      await shell.run(codeOf(quota)[0].replace('4711', '3'));

      await shell.run('lockstep user add root:forgotten; lockstep auth enable');
      await member.stop();
      const [certificates, rescue, passwd] = commandsOf(forgotten);
      await shell.run(certificates);
      await shell.serve(rescue);
      assert.match(await shell.run(`echo new | ${passwd}`), /Password updated/);
    },
  );

  scene(
    'connects with TLS, and as the user of a certificate',
    [`${security}: TLS`, `${security}: Client certificates`],
    async (shell, tls, identity) => {
      const [, serve] = codeOf(tls, 'sh');
      await shell.run('lockstep certs dev --client worker');
      await shell.serve(serve);
      await shell.run(codeOf(tls)[0]);
      await shell.run(
        'cp certs/ca.pem .; cp certs/client.pem worker.pem; cp certs/client-key.pem worker-key.pem',
      );
      const root = {
        LOCKSTEP_CACERT: 'ca.pem',
        LOCKSTEP_CERT: 'worker.pem',
        LOCKSTEP_KEY: 'worker-key.pem',
        LOCKSTEP_USER: 'root:secret',
      };
      const [add, grant, get = ''] = commandsOf(identity);
      const permissions =
        'lockstep role add ops; lockstep role grant-permission ops readwrite config/ --prefix';
      await shell.run(
        `lockstep user add root:secret; ${permissions}; lockstep put config/a 1`,
        root,
      );
      await shell.run(`lockstep auth enable; ${add}; ${grant}`, root);
      assert.equal(await shell.run(get), 'config/a\n1\n');
    },
  );

  scene(
    'signs login tokens with a key',
    [`${security}: Auth tokens and JWT`],
    async (shell, tokens) => {
      await shell.run(
        'openssl genrsa -out jwt.key 2048; openssl rsa -in jwt.key -pubout -out jwt.pub',
      );
      await shell.serve(commandsOf(tokens)[0]);
      await shell.run('lockstep user add root:secret; lockstep auth enable');
      assert.equal(await shell.run('lockstep put a 1 --user root:secret'), 'OK\n');
    },
  );

  const fromEtcd = 'docs/operate/migrate-from-etcd.md';
  scene(
    'runs a gateway to an etcd, and restores a snapshot of that etcd',
    [
      'docs/operate/gateway.md: Use an existing etcd cluster',
      `${fromEtcd}: Restore an etcd snapshot`,
      `${fromEtcd}: Reuse your etcd configuration`,
      'docs/extras/fleetlock.md: Migrate from airlock or locksmith',
    ],
    async (shell, gateway, snapshot, settings, airlock) => {
      const urls = ['listen-client', 'advertise-client'].map(
        (name) => `${name}-urls: http://etcd-1:2379`,
      );
      const peers = ['listen-peer', 'initial-advertise-peer'].map(
        (name) => `${name}-urls: http://etcd-1:2380`,
      );
      const lines = [...urls, ...peers, 'initial-cluster: default=http://etcd-1:2380'];
      writeFile(shell, '/etc/etcd/etcd.conf.yml', `${lines.join('\n')}\ndata-dir: etcd\n`);
      const etcd = shell.start('etcd --config-file /etc/etcd/etcd.conf.yml');
      await etcd.said(/ready to serve client requests/);
      shell.export({ ETCDCTL_API: '3', ETCDCTL_ENDPOINTS: shell.translate('etcd-1:2379') });

      const [serve, exported = '', put = '', watch = '', lock = ''] = commandsOf(gateway);
      await shell.serve(serve, { LOCKSTEP_WAL_SEGMENT_BYTES: '' });
      const atGateway = variablesIn(exported);
      await shell.start(watch, atGateway).said(/blue/, () => shell.run(put, atGateway));
      writeFileSync(`${shell.folder}/backup.sh`, '#!/bin/sh\necho saved\n', { mode: 0o755 });
      assert.equal(await shell.run(lock, atGateway), 'saved\n');

      const slots = '{"total_slots":1,"holders":["host-1"]}';
      await shell.run(`etcdctl put com.coreos.airlock/groups/web/v1/semaphore '${slots}'`);
      assert.match(await shell.run(commandsOf(airlock).join('\n'), atGateway), /host-1/);

      await shell.run(codeOf(snapshot)[0]);
      await etcd.stop('SIGKILL');
      writeFile(shell, '/etc/etcd/etcd.conf.yml', `${lines.join('\n')}\ndata-dir: a\n`);
      await shell.serve(commandsOf(settings)[0]);
      await eventually(shell, 'lockstep get config/color --endpoints etcd-1:2379', /blue/);
    },
  );

  scene(
    'finds a reader and its connection',
    [
      'docs/guide/watch-config.md: Check that a change arrived',
      'docs/operate/monitoring.md: Find the client that causes the load',
    ],
    async (shell, readers, clients) => {
      await shell.serveNewCluster();
      const program = [
        `import { Client, LiveDocument } from '${root}/dist/node/index.js';`,
        "await LiveDocument.open(Client.fromEnv(), 'app/');",
      ];
      writeFileSync(`${shell.folder}/shop.mjs`, program.join('\n'));
      shell.start('node shop.mjs');
      await eventually(
        shell,
        commandsOf(readers)[0],
        /shop\.mjs on .* up to date\n1 reader checked/,
      );
      assert.match(await shell.run(commandsOf(clients)[0]), /shop\.mjs on .* websocket /);
    },
  );

  scene(
    'proves an urgent fix',
    ['docs/reboots/policies.md: Roll out an urgent fix'],
    async (shell, runbook) => {
      await shell.serveNewCluster();
      const install = (version: string): void =>
        write(`${shell.folder}/host`, {
          'proc/sys/kernel/random/boot_id': '11111111-2222-3333-4444-555555555555',
          'var/lib/dpkg/status': `Package: libssl3\nSource: openssl\nVersion: ${version}\nArchitecture: all\nStatus: install ok installed\n`,
        });
      install('3.0.15-1~deb12u1');
      await shell.run('lockstep reboot groups set web --limit 1');
      const options = '--id web-1 --root host --state-dir state --no-member --reboot-command true';
      shell.start(`lockstep reboot agent --group web ${options}`);
      const prove = `${commandsOf(runbook)[0]} || echo "exit code $?"`;
      await eventually(shell, prove, /: it has libssl3 3\.0\.15-1~deb12u1\nexit code 5/);
      install('3.0.16-1~deb12u1');
      assert.match(
        await shell.run(prove),
        /^patched: .*\nopenssl: .* on 1 host\nnot checked: .*\s*$/,
      );
    },
  );

  const fleetLock = 'docs/reboots/fleetlock.md';
  scene(
    'grants a slot by FleetLock',
    [`${fleetLock}: Reboot Fedora CoreOS hosts with FleetLock`, `${fleetLock}: Try it`],
    async (shell, start, tryIt) => {
      await shell.serveNewCluster();
      const [declare, serve = ''] = commandsOf(start);
      await shell.run(declare);
      await shell.start(serve).said(/serves FleetLock/);
      const output = await shell.run(`rm .curlrc\n${commandsOf(tryIt).join('\n')}`);
      assert.deepEqual(output.match(/(?<=HTTP\/1\.1 )\d+/g), ['200', '423', '200']);
    },
  );
});

/**
 * Sections whose commands no scene types. `cli/test/suggestions.test.ts` still checks their
 * options.
 */
const notTyped: readonly (readonly [section: RegExp, why: string])[] = [
  [
    /^docs\/reboots\/(managing-hosts\.md|rolling-reboots\.md: (Set up a fleet|Try it))/,
    'the tests of the setup and the check on real kernels run these',
  ],
  [/canaries\.md: When an update fails/, 'bad-kernel.test.ts types them'],
  [/^docs\/operate\/install\.md/, 'installs packages'],
  [/^docs\/operate\/containers\.md/, 'release/containers.test.ts types the Compose commands'],
  [
    /^docs\/operate\/(production\.md|backup\.md: (Restore a|Disaster)|security\.md: Use your own CA)/,
    'production.test.ts types them',
  ],
  [/^docs\/reboots\/(agent|updates)\.md/, 'needs systemd'],
  [/^docs\/reboots\/deploys\.md/, 'the deploy scenarios on container hosts run these'],
  [/^docs\/extras\/kubernetes\.md/, 'needs Kubernetes'],
  [/watch-config\.md: Data loss/, 'needs jq 1.7'],
  [/policies\.md: Conditions/, 'names servers of the reader'],
  [/migrate\.md: Move (the keys|back)/, 'migration.test.ts types them'],
];

test('every other block with a command has a scene', () => {
  const sections = files
    .filter((file) => /^README\.md$|^docs\/(?!reference|internals).*\.md$/.test(file))
    .flatMap(blocksOf)
    .filter(
      ({ language, code }) =>
        /console|crontab/.test(language) && /(?<!=)\blockstep [a-z]/.test(code),
    )
    .map(({ section }) => section);
  const without = sections.filter(
    (section) => !typed.has(section) && !notTyped.some(([pattern]) => pattern.test(section)),
  );
  assert.deepEqual(without, []);
});
