import assert from 'node:assert/strict';
import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, statSync, symlinkSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { FakeRoot } from '../../../test/support/fake-root.ts';
import { packageObstacle } from './package-state.ts';

const noLocks =
  (process.platform !== 'linux' || spawnSync('python3', ['--version']).status !== 0) &&
  'needs Linux and Python';

for (const [path, program] of [
  ['var/lib/dpkg/lock-frontend', 'dpkg'],
  ['var/lib/dpkg/lock', 'dpkg'],
  ['var/lib/rpm/.rpm.lock', 'rpm'],
] as const) {
  test(`${program} is at work while a process holds /${path}`, { skip: noLocks }, async (t) => {
    const root = new FakeRoot(t);
    root.write(path);
    root.write('var/lib/dpkg/status', 'Package: a\nStatus: install ok installed\n');
    assert.equal(await packageObstacle(root.path), undefined);
    const script = `import fcntl, sys\nf = open(sys.argv[1], 'w')\nfcntl.lockf(f, fcntl.LOCK_EX)\nprint(flush=True)\nsys.stdin.read()`;
    const holder = spawn('python3', ['-c', script, join(root.path, path)]);
    t.after(() => holder.kill());
    await once(holder.stdout, 'data');
    root.write('var/lib/dpkg/updates/0001');
    const found = await packageObstacle(root.path);
    assert.equal(found?.cause, 'installing');
    assert.match(found.why, new RegExp(`^${program} is running: .* holds /${path}$`));
    holder.stdin.end();
    await once(holder, 'exit');
    assert.equal((await packageObstacle(root.path))?.cause, 'half-installed');
  });
}

test('a lock on another device counts only if its holder has opened the file, as on Btrfs', async (t) => {
  const root = new FakeRoot(t);
  root.write('var/lib/dpkg/lock');
  const lock = join(root.path, 'var/lib/dpkg/lock');
  root.write('proc/locks', `1: POSIX  ADVISORY  WRITE 77 fff:ff:${statSync(lock).ino} 0 EOF\n`);
  root.write('proc/77/comm', 'apt-get\n');
  assert.equal(await packageObstacle(root.path), undefined);
  mkdirSync(join(root.path, 'proc/77/fd'));
  symlinkSync(lock, join(root.path, 'proc/77/fd/4'));
  const why = 'dpkg is running: apt-get (77) holds /var/lib/dpkg/lock';
  assert.deepEqual(await packageObstacle(root.path), { cause: 'installing', why });
});

test('packages between "not installed" and "installed" are named', async (t) => {
  const root = new FakeRoot(t);
  const write = (states: Record<string, string>) => {
    const entries = Object.entries(states).map(
      ([name, state]) => `Package: ${name}\nEssential: yes\nStatus: ${state}\nVersion: 1\n`,
    );
    root.write('var/lib/dpkg/status', entries.join('\n'));
  };
  const fine = {
    a: 'install ok installed',
    b: 'deinstall ok config-files',
    c: 'hold ok installed',
  };
  write(fine);
  assert.equal(await packageObstacle(root.path), undefined);
  write({ ...fine, linux: 'install ok half-configured', libc: 'install reinstreq half-installed' });
  const why =
    'dpkg has not finished installing linux, libc; run "dpkg --configure -a", or if the package itself is broken, install another version of it';
  assert.deepEqual(await packageObstacle(root.path), { cause: 'half-installed', why });
});
