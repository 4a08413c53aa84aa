import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { fileURLToPath } from 'node:url';
import { diskTmpdir } from '../runner/environment.ts';
import { type JobOptions, runJob, type Trace } from '../runner/job.ts';
import { admissionIntervalMs, inPool } from '../runner/pool.ts';
import { Queue } from '../runner/queue.ts';
import { sharedProcessesFor } from '../runner/schedule.ts';
import { runScript } from '../runner/steps.ts';
import { Summary } from '../runner/summary.ts';
import type { FileResult } from '../runner/tally.ts';
import { onLinux } from '../support/processes/on-linux.ts';

const root = fileURLToPath(new URL('../..', import.meta.url));

const header = "import { after, before, describe, test } from 'node:test';\n";

/** Runs the given sources as test files in one process and returns their results by name. */
async function run(
  t: TestContext,
  sources: Readonly<Record<string, string>>,
  options: Pick<JobOptions, 'idleMsMax' | 'exitMsMax'> = {},
) {
  const folder = mkdtempSync(join(tmpdir(), 'lockstep-runner-'));
  t.after(() => rmSync(folder, { recursive: true, force: true }));
  writeFileSync(join(folder, 'package.json'), '{ "type": "module" }');
  const names = Object.keys(sources);
  for (const name of names) writeFileSync(join(folder, `${name}.ts`), header + sources[name]);
  const paths = names.map((name) => join(folder, `${name}.ts`));
  const results = new Map<string, FileResult & Trace>();
  const faults: string[] = [];
  const report = {
    addFile: (result: FileResult, trace: Trace) =>
      results.set(result.file, { ...result, ...trace }),
    addFault: (what: string, why: string) => faults.push(`${what}: ${why}`),
    addStep: () => {},
  };
  await runJob(Queue.write(join(folder, 'queue'), paths), {
    root,
    scratch: folder,
    report,
    ...options,
  });
  assert.deepEqual([...results.keys()], paths);
  const of = (name: string) => results.get(join(folder, `${name}.ts`)) ?? assert.fail(name);
  return { of, faults };
}

function failuresOf({ failures }: FileResult): string[] {
  return failures.map(({ what, why }) => `${what}: ${why.split('\n')[0]}`);
}

test('every test result is reported under its own file', async (t) => {
  const { of, faults } = await run(t, {
    passes:
      "test('a', (t) => t.test('b', () => {})); describe('c', () => { test('d', () => {}); });",
    empty: 'export {};',
    throws: "throw new Error('not today');",
    fails:
      "describe('a', () => { test('b', () => { console.log('heard'); throw new Error('no'); }); });",
    skips: "test('a', { skip: 'no etcd' }, () => {}); test('b', (t) => t.skip());",
    hooks:
      "let open = 0; before(() => open++); after(() => { throw new Error('hook ' + open); }); test('a', () => {});",
    promises:
      "test('a', () => { Promise.reject(new Error('lost')); return new Promise(setImmediate); });",
  });
  assert.deepEqual([of('passes').passed, of('passes').failures], [3, []]);
  assert.deepEqual(failuresOf(of('empty')), ['the file: no test ran in this file']);
  assert.deepEqual(failuresOf(of('throws')), ['the file: Error: not today']);
  assert.deepEqual(failuresOf(of('fails')), ['a > b: Error: no']);
  assert.deepEqual(of('skips').skipped, ['a (no etcd)', 'b (no reason given)']);
  assert.deepEqual(failuresOf(of('hooks')), ['the file: Error: hook 1']);
  assert.deepEqual(failuresOf(of('promises')), ['a: Error: lost']);
  assert.match(of('fails').output, /heard/);
  assert.deepEqual(faults, []);
});

test('a warning that is emitted once per process is emitted again for the next file', async (t) => {
  const warns = `
    import assert from 'node:assert/strict';
    import { warnOnce } from '${new URL('../../client/src/options/warnings.ts', import.meta.url)}';
    test('a', (t) => {
      const { mock } = t.mock.method(process, 'emitWarning', () => {});
      for (const text of ['first', 'second']) warnOnce('id', text);
      assert.equal(mock.callCount(), 1);
    });`;
  const { of } = await run(t, { first: warns, next: warns });
  assert.deepEqual([of('first').passed, of('next').passed], [1, 1]);
});

test('a test that times out does not cancel the next files', async (t) => {
  const { of, faults } = await run(t, {
    // Node's timeout does not keep the event loop alive, so the test holds a handle until it is
    // canceled.
    hangs: `
      test('a', { timeout: 1 }, (t) => new Promise(() => {
        const handle = setInterval(() => {}, 1000);
        t.signal.onabort = () => clearInterval(handle);
      }));
      test('b', () => {});`,
    next: "test('a', () => {});",
  });
  assert.deepEqual(failuresOf(of('hangs')), ['a: test timed out after 1ms']);
  assert.deepEqual([of('next').passed, of('next').failures, faults], [1, [], []]);
});

test('tests that did not finish are reported as failures when their process is killed', async (t) => {
  // The process kills itself only after its events are on disk, so the result does not depend on
  // timing.
  const dies = `
    import { existsSync, readFileSync } from 'node:fs';
    const flag = '--test-reporter-destination=';
    const events = process.execArgv.find((one) => one.startsWith(flag)).slice(flag.length);
    test('b', () => {});
    test('c', async () => {
      while (!existsSync(events) || !readFileSync(events, 'utf8').includes('"c"')) await new Promise(setImmediate);
      process.kill(process.pid, 'SIGKILL');
    });`;
  const { of } = await run(t, {
    first: "test('a', () => {});",
    dies,
    next: "test('d', () => {});",
  });
  assert.deepEqual([of('first').passed, of('dies').passed], [1, 1]);
  assert.match(failuresOf(of('dies')).join(), /the process ended in "c": .* killed by SIGKILL/);
  assert.equal(of('next').passed, 1, 'a new process takes the next file');
});

test('a property test without a seed has the same inputs in every run', async (t) => {
  const sample = `import * as fc from '${import.meta.resolve('fast-check')}';
    test('a', async () => console.log((await fc.sample(fc.integer(), { numRuns: 20 })).join()));`;
  const { of } = await run(t, { one: sample, other: sample });
  assert.match(of('one').output, /^(-?\d+,){19}/);
  assert.equal(of('one').output, of('other').output);
});

test('a test process uses the scratch directory, and passes the CA bundle only to installers', async (t) => {
  const { env } = process;
  process.env = { ...env, NODE_EXTRA_CA_CERTS: '/dev/null', LOCKSTEP_USER: 'me' };
  t.after(() => {
    process.env = env;
  });
  const prints = `
    import { tmpdir } from 'node:os';
    import { diskTmpdir, installEnvironment } from '${import.meta.resolve('../runner/environment.ts')}';
    test('a', () => console.log(JSON.stringify({
      user: process.env.LOCKSTEP_USER,
      bundle: process.env.NODE_EXTRA_CA_CERTS,
      installerBundle: installEnvironment().NODE_EXTRA_CA_CERTS,
      scratch: tmpdir(),
      disk: diskTmpdir(),
    })));`;
  const { file, output } = (await run(t, { prints })).of('prints');
  assert.deepEqual(JSON.parse(output), {
    installerBundle: '/dev/null',
    scratch: dirname(file),
    disk: diskTmpdir(),
  });
});

test('a test that hangs is killed and reported by name', async (t) => {
  const hangs = "test('a', () => new Promise(() => { setInterval(() => {}, 1000); }));";
  const { of } = await run(t, { hangs }, { idleMsMax: 3000 });
  assert.match(failuresOf(of('hangs')).join(), /ended in "a": killed after 3 s .* \(load \d/);
});

test('a process that does not end after its last test is killed and reported', async (t) => {
  const stays = "test('a', () => { setInterval(() => {}, 1000); });";
  const { of, faults } = await run(t, { stays }, { exitMsMax: 500 });
  assert.equal(of('stays').passed, 1);
  assert.match(faults.join(), /stays\.ts: killed after 0\.5 s .*left a handle open/);
});

test('an error after the end of its test is reported', async (t) => {
  const late = "test('a', () => { setTimeout(() => { throw new Error('too late'); }, 100); });";
  const { of, faults } = await run(t, { late });
  assert.equal(of('late').passed, 1);
  assert.match(faults.join(), /late\.ts: .*too late/);
});

test(
  'processes that a test leaves running are killed and reported',
  onLinux('/proc'),
  async (t) => {
    const sleeper = "spawn('sleep', ['37'], { stdio: 'ignore' }).unref()";
    const leaves = `import { spawn } from 'node:child_process';\ntest('a', () => { ${sleeper}; });`;
    const { faults } = await run(t, { leaves });
    assert.match(faults.join(), /leaves\.ts: the tests left processes running: sleep 37/);
  },
);

test('what the tests and hooks of a file refer to is released once it has finished', async (t) => {
  const { of } = await run(t, {
    holds: `test('a', (t) => {
      const cluster = {};
      globalThis.closed = new WeakRef(cluster);
      t.after(() => void cluster);
    });`,
    checks: `import { setFlagsFromString } from 'node:v8';
      import { runInNewContext } from 'node:vm';
      test('b', async () => {
        await new Promise(setImmediate);
        setFlagsFromString('--expose-gc');
        runInNewContext('gc')();
        if (closed.deref()) throw new Error('the cluster is still in memory');
      });`,
  });
  assert.deepEqual([of('checks').passed, failuresOf(of('checks'))], [1, []]);
});

test('on Windows, npm test exits immediately and recommends WSL', () => {
  const windows = 'data:text/javascript,Object.defineProperty(process,"platform",{value:"win32"})';
  const words = ['--import', windows, 'test/run.js', 'no-such-test'];
  const { status, stderr } = spawnSync(process.execPath, words, { cwd: root, encoding: 'utf8' });
  assert.equal(status, 1);
  assert.match(stderr, /^The tests need a POSIX system\. On Windows, install WSL/);
});

test('more than four cores are used only if there is enough memory', () => {
  const processes = (cores: number, gib: number) => sharedProcessesFor(cores, gib * 1024 ** 3);
  assert.deepEqual(
    [processes(2, 64), processes(8, 4), processes(16, 16), processes(16, 64)],
    [2, 4, 8, 16],
  );
});

function summarize(ci: boolean, ...results: Partial<FileResult>[]) {
  const lines: string[] = [];
  const summary = new Summary({ ci, print: (line) => lines.push(line) });
  const whole = { file: 'a', passed: 0, ms: 0, skipped: [], failures: [] };
  for (const result of results) {
    summary.addFile({ ...whole, ...result }, { cpuMs: 0, output: '' });
  }
  return { summary, end: () => [summary.end(), lines.join('\n').split('\n').at(-1)] };
}

test('Summary prints the totals last and returns a matching exit code', () => {
  const failures = [{ what: 'x', why: 'y' }];
  assert.deepEqual(summarize(true, { passed: 2 }, { passed: 3 }).end(), [0, '5 passed, 0 failed']);
  assert.deepEqual(summarize(true, { passed: 2, failures }).end(), [1, '2 passed, 1 failed']);
  const { summary, end } = summarize(true, { passed: 2 });
  summary.addFault('npm run lint', 'not so');
  assert.deepEqual(end(), [1, '2 passed, 1 failed']);
});

test('a run without tests fails, and so does a skipped test in CI', () => {
  const skipped = ['needs etcd (not installed)'];
  assert.deepEqual(summarize(false).end(), [1, '0 passed, 1 failed']);
  assert.deepEqual(summarize(false, { passed: 1, skipped }).end(), [0, '1 passed, 0 failed']);
  assert.deepEqual(summarize(true, { passed: 1, skipped }).end(), [1, '1 passed, 1 failed']);
});

test('runScript returns the output of a script that fails', async () => {
  assert.match((await runScript(root, 'no-such-script')) ?? '', /no-such-script/);
});

test('inPool starts tasks in order and runs at most `width` at a time', async () => {
  const began: number[] = [];
  let open = 0;
  let widest = 0;
  const tasks = [0, 1, 2, 3, 4].map((name) => async () => {
    began.push(name);
    widest = Math.max(widest, ++open);
    await new Promise(setImmediate);
    open--;
  });
  await inPool({ width: 2 }, tasks);
  assert.deepEqual([began, widest], [[0, 1, 2, 3, 4], 2]);
});

test('inPool exceeds its width only while there is spare CPU time, up to the maximum', async (t) => {
  t.mock.timers.enable({ apis: ['setInterval'] });
  const running: (() => void)[] = [];
  const task = () => new Promise<void>((finish) => running.push(finish));
  let isIdle = false;
  const done = inPool(
    { width: 1, overflow: { widthMax: 3, hasSpareCpu: () => isIdle } },
    Array(5).fill(task),
  );
  const widths = [false, true, true, true].map((idle) => {
    isIdle = idle;
    t.mock.timers.tick(admissionIntervalMs);
    return running.length;
  });
  assert.deepEqual(widths, [1, 2, 3, 3]);
  const draining = [];
  while (running.length > 0) {
    running.shift()();
    await new Promise(setImmediate);
    draining.push(running.length);
  }
  assert.deepEqual(draining, [2, 1, 1, 1, 0]);
  await done;
});
