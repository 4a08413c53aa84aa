/**
 * Runs tests of the client and the recipes again, with a gateway in front of each member of their
 * simulated clusters. To run other files in this way:
 *
 *   node --conditions=lockstep-source --import ./test/support/gateways/through-gateways.js --test FILE...
 */
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, before, describe, test } from 'node:test';
import { fileURLToPath } from 'node:url';
import { Queue } from '../../runner/queue.ts';
import { sourceFlags } from '../../support/processes/source-flags.ts';

const root = fileURLToPath(new URL('../../..', import.meta.url));
const hook = fileURLToPath(new URL('../../support/gateways/through-gateways.js', import.meta.url));
const entry = fileURLToPath(new URL('../../runner/entry.ts', import.meta.url));

/** Tests of behavior that differs behind a gateway, and why. */
const different: ReadonlyMap<string, string> = new Map([
  [
    'enter() and leave() resolve when the events they wait for were compacted',
    'the gateway still has these events',
  ],
  [
    'while there is no quorum, an early run keeps waiting and a late one says that its task never started',
    'the error is an AmbiguousError, because the gateway has forwarded the request',
  ],
]);

/** Each test file, and how many of its tests must pass at least. */
const files: readonly (readonly [file: string, passedMin: number])[] = [
  ['client/test/exactly-once.test.ts', 15],
  ['client/test/session.test.ts', 15],
  ['client/test/stm.test.ts', 15],
  ['recipes/locks/test/locks.test.ts', 20],
  ['recipes/locks/test/lock-outages.test.ts', 5],
  ['recipes/election/test/election.test.ts', 15],
  ['recipes/election/test/periodic-job.test.ts', 10],
  ['recipes/rendezvous/test/double-barrier.test.ts', 12],
  ['recipes/rendezvous/test/group.test.ts', 13],
  ['recipes/reboot-coordinator/test/conditions.test.ts', 2],
];

describe('behind gateways', () => {
  const folder = mkdtempSync(join(tmpdir(), 'lockstep-gateways-'));
  let output = '';
  let stop = (): unknown => undefined;

  before(async () => {
    const queue = Queue.write(
      folder,
      files.map(([file]) => file),
    );
    const node = [...sourceFlags, '--import', hook];
    const { NODE_TEST_CONTEXT: _, ...env } = process.env;
    const args = [...node, '--test-reporter=tap', entry, queue.folder];
    // One process for all files: to load the sources takes longer than most of them.
    const child = spawn(process.execPath, args, {
      cwd: root,
      env,
      stdio: ['ignore', 'pipe', 'inherit'],
    });
    stop = () => child.kill('SIGKILL');
    child.stdout.setEncoding('utf8').on('data', (text: string) => {
      output += text;
    });
    await once(child, 'close');
  });
  after(() => {
    stop();
    rmSync(folder, { recursive: true });
  });

  for (const [file, passedMin] of files) {
    test(`the tests of ${file} pass`, () => {
      const [, own = ''] = output.split(`# Subtest: ${file}\n`);
      const results = own.split(/^(?=\S)/m)[0] ?? '';
      const names = (pattern: RegExp): string[] =>
        [...results.matchAll(pattern)].map(([, name = '']) => name.replaceAll('\\#', '#'));
      const failed = names(/^ +not ok \d+ - (.*)$/gm).filter((name) => !different.has(name));
      assert.deepEqual(failed, [], results.slice(0, 20_000));
      const passed = names(/^ +ok \d+ - (.*)$/gm);
      assert.ok(passed.length >= passedMin, `${passed.length} passed: ${output.slice(-2_000)}`);
    });
  }
});
