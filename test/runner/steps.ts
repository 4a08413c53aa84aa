import { spawn } from 'node:child_process';
import { once } from 'node:events';

/**
 * Runs a script of package.json. Resolves with its output if it fails, otherwise with undefined.
 */
export async function runScript(root: string, name: string): Promise<string | undefined> {
  const child = spawn(`npm run ${name}`, {
    shell: true,
    cwd: root,
    stdio: ['ignore', 'pipe', 'pipe'],
  });
  const written: Buffer[] = [];
  child.stdout.on('data', (bytes: Buffer) => written.push(bytes));
  child.stderr.on('data', (bytes: Buffer) => written.push(bytes));
  const [code] = await once(child, 'close');
  return code === 0 ? undefined : Buffer.concat(written).toString();
}
