import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { readdirSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { temporaryDirectory } from '../../support/processes/processes.ts';

const program = fileURLToPath(
  new URL('../../../examples/fleet-demo/dist/main.js', import.meta.url),
);

export interface Outcome {
  readonly code: number | null;
  readonly stdout: string;
  readonly stderr: string;
  /** The files that the demo left in its temporary directory. */
  readonly left: readonly string[];
}

/** Runs the demo, and interrupts it once its output matches `until`. */
export function runDemo(args: readonly string[], until?: RegExp): Promise<Outcome> {
  const directory = temporaryDirectory();
  const child = spawn(process.execPath, [program, '--quick', ...args], {
    env: { ...process.env, TMPDIR: directory },
    stdio: ['ignore', 'pipe', 'pipe'],
  });
  let [stdout, stderr] = ['', ''];
  let isInterrupted = false;
  child.stdout.setEncoding('utf8').on('data', (text: string) => {
    stdout += text;
    if (isInterrupted || until?.test(stdout) !== true) return;
    isInterrupted = true;
    child.kill('SIGINT');
  });
  child.stderr.setEncoding('utf8').on('data', (text: string) => {
    stderr += text;
  });
  return new Promise((resolve, reject) => {
    child.once('error', reject);
    child.once('close', (code) => resolve({ code, stdout, stderr, left: readdirSync(directory) }));
  });
}

/** Returns the ids of host processes in the output that still run. */
export function survivors(stdout: string): number[] {
  const pids = [...stdout.matchAll(/[0-9a-f]{8} \((\d+)\)/g)].map(([, pid]) => Number(pid));
  assert.ok(pids.length >= 18, stdout);
  return pids.filter((pid) => {
    try {
      return process.kill(pid, 0);
    } catch {
      return false;
    }
  });
}
