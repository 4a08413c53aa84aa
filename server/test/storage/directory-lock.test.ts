import assert from 'node:assert/strict';
import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, mkdtempSync, rmSync, symlinkSync } from 'node:fs';
import { Server } from 'node:net';
import { join } from 'node:path';
import { test } from 'node:test';
import { diskTmpdir } from '../../../test/runner/environment.ts';
import { onLinux } from '../../../test/support/processes/on-linux.ts';
import { sourceFlags } from '../../../test/support/processes/source-flags.ts';
import { lockDirectory } from '../../src/io/directory-lock.ts';

const lockModule = new URL('../../src/io/directory-lock.ts', import.meta.url).href;

/** Starts a process that takes the lock, or prints why it cannot. */
async function holder(directory: string): Promise<{ child: ChildProcess; output: string }> {
  const script =
    `import(${JSON.stringify(lockModule)}).then(({ lockDirectory }) => ` +
    `lockDirectory(${JSON.stringify(directory)})).then(` +
    `() => { console.log('locked'); setInterval(() => {}, 1000); }, ` +
    '(error) => console.log(error.message))';
  const child = spawn(process.execPath, [...sourceFlags, '-e', script], {
    stdio: ['ignore', 'pipe', 'inherit'],
  });
  assert.ok(child.stdout);
  const [line] = await once(child.stdout, 'data');
  return { child, output: String(line).trim() };
}

async function withDirectory(run: (directory: string) => Promise<void>): Promise<void> {
  const directory = mkdtempSync(join(diskTmpdir(), 'lockstep-lock-'));
  try {
    await run(directory);
  } finally {
    rmSync(directory, { recursive: true });
  }
}

test("a second process is refused with the owner's process id, and can take the lock after a kill -9 of the first process", () =>
  withDirectory(async (directory) => {
    const first = await holder(directory);
    assert.equal(first.output, 'locked');
    await assert.rejects(
      lockDirectory(directory),
      new RegExp(`in use by another member \\(process ${first.child.pid}\\)\\. Stop that member`),
    );
    const second = await holder(directory);
    assert.match(second.output, /in use by another member/);
    await once(second.child, 'exit');
    first.child.kill('SIGKILL');
    await once(first.child, 'exit');
    const lock = await lockDirectory(directory);
    await lock.release();
  }));

test('a locked directory cannot be locked through a symbolic link', () =>
  withDirectory(async (directory) => {
    symlinkSync(directory, `${directory}-link`);
    const lock = await lockDirectory(directory);
    await assert.rejects(lockDirectory(`${directory}-link`), /in use by another member/);
    await lock.release();
    rmSync(`${directory}-link`);
  }));

test('a released lock can be taken again, two directories have separate locks, and the path may be long', () =>
  withDirectory(async (directory) => {
    const long = join(directory, 'd'.repeat(120));
    mkdirSync(long);
    for (let round = 0; round < 3; round++) {
      const one = await lockDirectory(directory);
      const other = await lockDirectory(long);
      await assert.rejects(lockDirectory(long), /in use by another member/);
      await one.release();
      await other.release();
    }
  }));

test('a directory with a long path is also locked on macOS', (t) =>
  withDirectory(async (directory) => {
    const platform = Object.getOwnPropertyDescriptor(process, 'platform') ?? {};
    t.after(() => Object.defineProperty(process, 'platform', platform));
    Object.defineProperty(process, 'platform', { value: 'darwin' });
    const long = join(directory, 'd'.repeat(120));
    mkdirSync(long);
    for (let round = 0; round < 2; round++) {
      const lock = await lockDirectory(long, assert.fail);
      await assert.rejects(lockDirectory(long), /in use by another member/);
      await lock.release();
    }
  }));

test('a file system without sockets causes a warning', onLinux('abstract sockets'), (t) =>
  withDirectory(async (directory) => {
    await (await lockDirectory(directory, assert.fail)).release();
    const { listen } = Server.prototype;
    t.mock.method(
      Server.prototype,
      'listen',
      function (this: Server, to: { path: string }, done: () => void) {
        if (to.path.startsWith('\0')) return listen.call(this, to, done);
        throw Object.assign(new Error('not supported'), { code: 'ENOTSUP' });
      },
    );
    const warnings: string[] = [];
    const lock = await lockDirectory(directory, (message) => warnings.push(message));
    assert.match(warnings.join(), /\(ENOTSUP\), so .* is not locked against other containers/);
    await assert.rejects(lockDirectory(directory), /in use by another member/);
    await lock.release();
  }),
);
