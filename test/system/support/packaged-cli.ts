import assert from 'node:assert/strict';
import { readdirSync, readFileSync } from 'node:fs';
import { freePortRun } from '../../support/network/ports.ts';
import { run, write } from '../../support/processes/installed-package.ts';
import { temporaryDirectory } from '../../support/processes/processes.ts';
import { Server } from '../../support/processes/server.ts';

const ownConsole = new URL('../../../server/dist/console/', import.meta.url);

/**
 * Runs a member with a packaged command, and uses the parts that it loads late or from files, which
 * a package could lack.
 * @param builtConsole for a package that was built elsewhere, where the files get other hashes.
 */
export async function assertCliComplete(command: string, builtConsole = ownConsole): Promise<void> {
  const address = `127.0.0.1:${await freePortRun(2)}`;
  const options = {
    cwd: temporaryDirectory(),
    env: { PATH: process.env.PATH, LOCKSTEP_ENDPOINTS: address },
  };
  const lockstep = (...words: string[]) => run(command, words, options);
  const args = ['serve', '--listen', address];
  const member = new Server({
    name: command,
    address,
    executable: command,
    args,
    directory: options.cwd,
  });
  try {
    await member.run();
    for (const name of readdirSync(builtConsole)) {
      const response = await fetch(`http://${address}/${name === 'console.html' ? '' : name}`);
      const served = Buffer.from(await response.arrayBuffer());
      assert.ok(served.equals(readFileSync(new URL(name, builtConsole))), name);
    }
    write(options.cwd, { 'schema.json': '{"properties": {"host": {"format": "hostname"}}}' });
    await lockstep('schema', 'set', 'app/', 'schema.json');
    await lockstep('put', 'app/host', 'db-1');
    await assert.rejects(lockstep('put', 'app/host', 'db 1'), /schema validation failed for app\//);
    await assert.rejects(
      lockstep('lock', 'a', '--ttl=3600', '--', 'sh', '-c', 'kill -9 $PPID; sleep 600'),
    );
    await lockstep('lock', 'a', '--try', '--', 'true');
    await lockstep('user', 'add', 'root:secret');
    assert.match((await lockstep('user', 'list')).stdout, /root/);
  } finally {
    await member.kill();
  }
}
