import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { withLinuxPrograms, withPrograms } from '../../../../../test/support/processes/programs.ts';
import { FakeRoot } from '../../../test/support/fake-root.ts';
import { LinuxHost } from '../host/linux-host.ts';
import { installCommand } from './install-command.ts';
import { LinuxInstaller } from './linux-installer.ts';

const facts = { id: 'a', group: 'web', grant: '7', reason: '', packages: ['nginx=2'] };
const versions = {
  note: async () => {},
  reportRollbacks: async () => {},
  missingAmong: async () => [],
  installedAmong: async () => [],
};
const onLinux = { skip: process.platform !== 'linux' && 'the agent needs Linux' };
const withPrintenv = withLinuxPrograms('printenv');

/** Returns the installer of an agent that has just started in this boot. */
function installerOf(root: FakeRoot, line: string, boot = 'boot-1') {
  root.write('boot-id', boot);
  const { installer } = new LinuxHost({
    root: root.path,
    bootIdFile: `${root.path}/boot-id`,
    stateDirectory: `${root.path}/state`,
    env: root.env,
    install: `command:cd ${root.path}; ${line}`,
  });
  assert.ok(installer);
  return installer;
}

test('a command lists packages, and other output is a fault', async (t: TestContext) => {
  const root = new FakeRoot(t);
  const pending = (line: string) => installerOf(root, line).pending(t.signal);
  assert.deepEqual((await pending('echo "$LOCKSTEP_PHASE=1"')).packages, ['list=1']);
  assert.match(
    (await pending('echo Nothing to do.')).fault ?? '',
    /not NAME=VERSION: Nothing to do/,
  );
  assert.match((await pending('exit 3')).fault ?? '', /exit code 3/);
});

test('an installation fails if its command cannot be read', onLinux, async (t) => {
  const root = new FakeRoot(t);
  root.program('printenv', 'echo printenv: not found >&2; exit 127');
  const result = await installerOf(root, 'true').install(facts, t.signal);
  assert.match(JSON.stringify(result), /"isDone":false.*exit code 127: printenv: not found/);
});

test(
  'an installation outlives its agent, and the next agent gets its result',
  withPrintenv,
  async (t) => {
    const root = new FakeRoot(t);
    root.pipe('gate');
    const line = 'echo "$LOCKSTEP_PHASE $(umask)" >>runs; cat gate; echo no space; exit 4';
    await installerOf(root, line).install(facts, AbortSignal.abort());
    const next = installerOf(root, line);
    assert.equal(await next.isRunning(), true);
    root.write('gate');
    assert.match(
      JSON.stringify(await next.install(facts, t.signal)),
      /false.*exit code 4: no space/,
    );
    assert.deepEqual([root.read('runs'), await next.isRunning()], ['install 0022\n', false]);
  },
);

test(
  'an installation that a boot has interrupted runs again, and one that was killed does not',
  withPrintenv,
  async (t) => {
    const root = new FakeRoot(t);
    const line = 'echo >>runs; test -e booted || kill -9 $PPID';
    for (const _ of [1, 2])
      assert.match(
        JSON.stringify(await installerOf(root, line).install(facts, t.signal)),
        /it was killed/,
      );
    root.write('booted');
    assert.deepEqual(await installerOf(root, line, 'boot-2').install(facts, t.signal), {
      isDone: true,
    });
    assert.equal(root.read('runs'), '\n\n');
  },
);

test('a repository that stays away is a fault, and a single failure after a success is not', async (t) => {
  const root = new FakeRoot(t);
  let now = 0;
  const faults = ['away', undefined, 'away', 'still away'];
  const installer = new LinuxInstaller({
    system: { ...installCommand('true', process.env), refresh: async () => faults.shift() },
    job: { run: async () => undefined, isRunning: async () => false },
    versions,
    root: root.path,
    env: {},
    now: () => now,
  });
  const seen = [];
  for (const minute of [0, 5, 64, 65, 70]) {
    now = minute * 60_000;
    seen.push((await installer.pending(t.signal)).fault);
  }
  assert.deepEqual(seen, ['away', undefined, undefined, undefined, 'still away']);
});

test('the installer waits until others have left the package manager alone, but not after its own work', async (t) => {
  const root = new FakeRoot(t);
  root.write('proc/uptime', '3600.00 0.00\n');
  let changedAt = Date.now();
  let looks = 0;
  const installer = new LinuxInstaller({
    system: {
      ...installCommand('echo nginx=2', process.env),
      changedAt: async () => changedAt,
      async refresh() {
        looks++;
        changedAt = Date.now() - 2;
        return undefined;
      },
    },
    job: {
      async run() {
        changedAt = Date.now() - 1;
        return { code: 0, outputTail: '', startedAt: 0 };
      },
      isRunning: async () => false,
    },
    versions,
    root: root.path,
    env: {},
  });
  assert.match((await installer.pending(t.signal)).fault ?? '', /less than 2 min ago/);
  assert.deepEqual([looks, (await installer.obstacle())?.cause], [0, 'installing']);
  changedAt -= 2 * 60_000;
  assert.deepEqual((await installer.pending(t.signal)).packages, ['nginx=2']);
  assert.deepEqual([looks, await installer.obstacle()], [1, undefined]);
  await installer.install(facts, t.signal);
  assert.equal(await installer.obstacle(), undefined);
  changedAt = Date.now() - 60_000;
  root.write('proc/uptime', '30.00 0.00\n');
  assert.equal(await installer.obstacle(), undefined, 'no script outlasts a boot');
});

test('a wait that ends in the middle of a poll is still reported as a wait, once', async (t) => {
  const root = new FakeRoot(t);
  root.write('proc/uptime', '3600.00 0.00\n');
  let changedAt = Date.now();
  const installer = new LinuxInstaller({
    system: { ...installCommand('true', process.env), changedAt: async () => changedAt },
    job: { run: async () => undefined, isRunning: async () => false },
    versions,
    root: root.path,
    env: {},
  });
  const { fault } = await installer.pending(t.signal);
  changedAt -= 2 * 60_000;
  assert.deepEqual(await installer.obstacle(), { cause: 'installing', why: fault });
  assert.equal(await installer.obstacle(), undefined);
});

test('the list of a command is read anew before the installation, which would bring all that is new', async (t) => {
  const root = new FakeRoot(t);
  const install = `command:cat ${root.path}/pending`;
  const { installer } = new LinuxHost({ install, root: root.path, stateDirectory: root.path });
  root.write('pending', 'a=2\n');
  await installer.pending(t.signal);
  root.write('pending', 'a=2\nbad=2\n');
  assert.deepEqual((await installer.pending(t.signal)).packages, ['a=2']);
  assert.deepEqual((await installer.pending(t.signal, true)).packages, ['a=2', 'bad=2']);
});

const databases = {
  dpkg(root, versions) {
    const entryOf = ([name, version]) => {
      const state = version === undefined ? 'deinstall ok config-files' : 'hold ok installed';
      return `Package: ${name}\nStatus: ${state}\nArchitecture: amd64\nVersion: ${version ?? 9}\nMaintainer: none\nDescription: none\n\n`;
    };
    root.write('var/lib/dpkg/status', Object.entries(versions).map(entryOf).join(''));
  },
  rpm(root, versions) {
    const lines = Object.entries(versions).map(([name, it]) => (it ? `${name} amd64 ${it}` : ''));
    // rpm keeps several versions of a kernel.
    root.write('var/lib/rpm/list', `${lines.join('\n')}\nsame amd64 0.1-1\n`);
    root.program('rpm', `cat ${root.path}/var/lib/rpm/list`);
  },
};
const withDpkg = withPrograms('dpkg-query');

for (const [name, setVersions] of Object.entries(databases)) {
  test(
    `${name} shows once what was taken back, also after a later installation and a reboot`,
    withDpkg,
    async (t) => {
      const root = new FakeRoot(t);
      const installed = {
        same: '1.0-1',
        older: '1.10-1',
        epoch: '1:1.0-1',
        release: '2-10',
        newer: '1.9-1',
        gone: '1',
      };
      const downgraded = ['older=1.10', 'epoch:amd64=1', 'release.amd64=2'];
      setVersions(root, installed);
      for (const packages of [downgraded, ['same=7', 'newer=1.9', 'image=3', 'gone=1']])
        await installerOf(root, 'true').install({ ...facts, packages }, t.signal);
      const installer = installerOf(root, 'true', 'boot-2');
      const reports = [];
      const look = (isStored) =>
        installer.reportRollbacks(async (found) => reports.push(found) && isStored, t.signal);
      await look(true);
      setVersions(root, {
        ...installed,
        older: '1.9-1',
        epoch: '2.0-1',
        release: '2-9',
        newer: '1.10-1',
        gone: undefined,
      });
      for (const isStored of [false, true, true]) await look(isStored);
      assert.deepEqual(reports, Array(2).fill({ downgraded, removed: ['newer=1.9', 'gone=1'] }));
      setVersions(root, { ...installed, gone: '0.9' });
      await look(true);
      assert.deepEqual(reports.slice(2), [{ downgraded: ['gone=1'], removed: [] }]);
    },
  );
}

for (const [name, setVersions] of Object.entries(databases)) {
  test(
    `${name} confirms exact versions without any record of their installation`,
    withDpkg,
    async (t) => {
      const root = new FakeRoot(t);
      const found = ['same=1.0-1', 'same:amd64=1.0-1', 'same.amd64=0:1.0-1', 'epoch=1:2-1'];
      const others = [
        'same=0.1-1',
        'same=1.0-2',
        'same=1.0',
        'same:i386=1.0-1',
        'epoch=2-1',
        'gone=9',
        'image=3',
      ];
      const ask = () => installerOf(root, 'true').installedAmong?.([...found, ...others], t.signal);
      assert.equal(await ask(), undefined);
      setVersions(root, { same: '1.0-1', epoch: '1:2-1', gone: undefined });
      assert.deepEqual(await ask(), found);
      root.program(name === 'dpkg' ? 'dpkg-query' : 'rpm', 'exit 2');
      assert.equal(await ask(), undefined);
    },
  );
}

test('a package that dpkg has not finished does not count as installed', withDpkg, async (t) => {
  const root = new FakeRoot(t);
  const entries = [
    ['done', 'ok installed', 'amd64'],
    ['unpacked', 'ok unpacked', 'amd64'],
    ['failed', 'ok half-configured', 'amd64'],
    ['broken', 'reinstreq installed', 'amd64'],
    ['twin', 'ok installed', 'amd64'],
    ['twin', 'ok unpacked', 'i386'],
  ];
  const entryOf = ([name, state, architecture]: string[]) =>
    `Package: ${name}\nStatus: install ${state}\nArchitecture: ${architecture}\nMulti-Arch: same\nVersion: 2\nMaintainer: none\nDescription: none\n\n`;
  root.write('var/lib/dpkg/status', entries.map(entryOf).join(''));
  const packages = entries.map(([name]) => `${name}=2`);
  assert.deepEqual(await installerOf(root, 'true').installedAmong?.(packages, t.signal), [
    'done=2',
  ]);
});

/** Returns a function that starts an installer whose refresh changes the package manager's files. */
function withMirror(t) {
  const root = new FakeRoot(t);
  root.write('proc/uptime', '3600.00 0.00\n');
  const mirror = { fault: undefined, refreshes: 0, changedAt: 0 };
  const system = {
    ...installCommand('true', process.env),
    changedAt: async () => mirror.changedAt,
    async refresh() {
      mirror.changedAt = Date.now() + mirror.refreshes++;
      return mirror.fault;
    },
  };
  const options = { system, job: { isRunning: async () => false }, versions, env: {} };
  const start = () =>
    new LinuxInstaller({ ...options, root: root.path, folder: `${root.path}/state` });
  return { mirror, start };
}

test('a requested refresh is immediate, and counts only once it has succeeded', async (t) => {
  const { mirror, start } = withMirror(t);
  const installer = start();
  const look = async () => [(await installer.pending(t.signal)).isRefreshed, mirror.refreshes];
  assert.deepEqual(
    [await look(), await look()],
    [
      [undefined, 1],
      [undefined, 1],
    ],
  );
  mirror.fault = 'the mirror is down';
  installer.requestRefresh();
  assert.deepEqual(await look(), [undefined, 2]);
  mirror.fault = undefined;
  installer.requestRefresh();
  assert.deepEqual(
    [await look(), await look()],
    [
      [true, 3],
      [true, 3],
    ],
  );
});

test("a restarted agent waits for another program's changes, but not for its own", async (t) => {
  const { mirror, start } = withMirror(t);
  await start().pending(t.signal);
  assert.equal(await start().obstacle(), undefined);
  mirror.changedAt++;
  assert.equal((await start().obstacle()).cause, 'installing');
});
