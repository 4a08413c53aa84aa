/** Shell scripts that build the image, outside of the guests. */
import assert from 'node:assert/strict';
import { Program } from '../../support/processes/processes.ts';

const scriptMsMax = 15 * 60_000;

/** With these options, the mounts and children of a script end with the script. */
const isolation = ['--mount', '--pid', '--fork', '--kill-child=KILL'];

/**
 * Runs a script in a folder, and returns its output.
 * @throws Error if a command of the script fails.
 */
export async function shell(directory: string, script: string): Promise<string> {
  const program = new Program([...isolation, 'bash', '-euo', 'pipefail', '-c', script], {
    executable: 'unshare',
    directory,
    variables: { LC_ALL: 'C', DEBIAN_FRONTEND: 'noninteractive', TMPDIR: '/tmp' },
  });
  const { code } = await program.ended(scriptMsMax);
  assert.equal(code, 0, program.describe());
  return program.stdout.trim();
}

/** Runs a script with `root` as its root folder. */
export function shellInRoot(root: string, script: string): Promise<string> {
  return shell(root, `mount -t proc proc proc\nchroot . sh -ec ${quoted(script)}`);
}

export function quoted(text: string): string {
  return `'${text.replaceAll("'", `'\\''`)}'`;
}
