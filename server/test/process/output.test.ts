import assert from 'node:assert/strict';
import { execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { closeSync, mkdtempSync, openSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { fileURLToPath } from 'node:url';
import { withLinuxPrograms } from '../../../test/support/processes/programs.ts';

const start = `
import { standardOutput } from '@lockstep/server/internal/process-output';
const report = ({ count, reason }) => standardOutput.write('lost ' + count + ' ' + reason + '\\n', report);
`;
const writesMuch = `${start}
for (let line = 0; line < 4000; line++) standardOutput.write(line + ' ' + 'x'.repeat(1000) + '\\n', report);
process.stderr.write('done');
process.stdin.resume();
`;

const packageDirectory = fileURLToPath(new URL('../..', import.meta.url));

const linux = withLinuxPrograms('prlimit');

test('lines above the limit are dropped, and their number is reported when the reader continues', async (t) => {
  const child = spawn(process.execPath, ['--input-type=module', '--eval', writesMuch], {
    cwd: packageDirectory,
    stdio: 'pipe',
  });
  t.after(() => child.kill('SIGKILL'));
  const errors: string[] = [];
  await new Promise<void>((resolve) => {
    child.stderr.on('data', (chunk) => {
      errors.push(String(chunk));
      if (errors.join('').includes('done')) resolve();
    });
  });
  let output = '';
  await new Promise<void>((resolve) => {
    child.stdout.setEncoding('utf8').on('data', (chunk: string) => {
      output += chunk;
      if (/^lost .*\n/m.test(output)) resolve();
    });
  });
  child.stdin.end();
  const [lost] = output.split('\n').filter((line) => line.startsWith('lost'));
  const kept = output.split('\n').filter((line) => /^\d+ x{1000}$/.test(line));
  assert.deepEqual(
    kept.map((line) => Number.parseInt(line, 10)),
    kept.map((_, at) => at),
    'the first lines are complete and in order',
  );
  assert.ok(kept.length < 4000);
  assert.equal(lost, `lost ${4000 - kept.length} the output is not being read`);
  assert.match(
    errors.join(''),
    /dropping lines written to standard output: the output is not being read/,
  );
  assert.equal(output.trimEnd().split('\n').length, kept.length + 1);
});

const writesEachInput = `${start}
process.stdin.on('data', (text) => {
  standardOutput.write(text, report);
  setTimeout(() => process.stderr.write('.'), 50);
});
`;

test('a line that was written in part stays a line of its own', linux, async (t) => {
  const directory = mkdtempSync(join(tmpdir(), 'lockstep-output-'));
  t.after(() => rmSync(directory, { recursive: true }));
  const file = join(directory, 'log');
  const fd = openSync(file, 'a');
  t.after(() => closeSync(fd));
  const child = spawn(process.execPath, ['--input-type=module', '--eval', writesEachInput], {
    cwd: packageDirectory,
    stdio: ['pipe', fd, 'pipe'],
  });
  const { stdin, stderr } = child;
  assert(stdin !== null && stderr !== null);
  t.after(() => child.kill('SIGKILL'));
  const write = async (text: string): Promise<void> => {
    stdin.write(text);
    await once(stderr, 'data');
  };
  const limitFiles = (bytes: string): Buffer =>
    execFileSync('prlimit', ['--pid', String(child.pid), `--fsize=${bytes}:`]);
  await write('first\n');
  limitFiles('10');
  await write('second\n');
  await write('third\n');
  limitFiles('unlimited');
  await write('fourth\n');
  stdin.end();
  await once(child, 'close');
  const lines = readFileSync(file, 'utf8').split('\n');
  assert.deepEqual(lines.slice(0, 3), ['first', 'seco', 'fourth']);
  assert.match(lines[3] ?? '', /^lost 2 EFBIG/);
});
