import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { text } from 'node:stream/consumers';
import type { TestContext } from 'node:test';
import { sourceFlags } from './source-flags.ts';

export interface ScriptEnd {
  readonly code: number | null;
  readonly out: string;
  readonly err: string;
}

/**
 * Runs a short program in a new process that imports the sources.
 * @param through the beginning of a command line that runs the rest, such as `unshare`.
 */
export async function runScript(
  t: TestContext,
  script: string,
  through: readonly string[] = [],
): Promise<ScriptEnd> {
  const node = [process.execPath, ...sourceFlags];
  const [command = '', ...args] = [...through, ...node, '--input-type=module', '--eval', script];
  const child = spawn(command, args, { stdio: 'pipe', cwd: import.meta.dirname });
  t.after(() => child.kill('SIGKILL'));
  const [out, err, [code]] = await Promise.all([
    text(child.stdout),
    text(child.stderr),
    once(child, 'close'),
  ]);
  return { code, out, err };
}
