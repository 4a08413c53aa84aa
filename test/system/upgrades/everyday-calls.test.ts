/**
 * Runs each everyday call with the released CLI and with this one, each against a member of its own
 * version.
 */
import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { Client } from '@lockstep/client';
import { releasedCommand } from '../../released/build.ts';
import { noHistory } from '../../released/history.ts';
import { latestRelease } from '../../released/releases.ts';
import { freePorts } from '../../support/network/ports.ts';
import { builtCommand } from '../../support/processes/built-command.ts';
import { lockstep, temporaryDirectory } from '../../support/processes/processes.ts';
import { smallFiles, startCluster } from '../../support/processes/real-cluster.ts';
import { sessions } from './everyday-calls.ts';

/** Masks what differs between any two runs: times, durations, process IDs and random IDs. */
function masked(text) {
  return text
    .replace(/\d{4}-\d\d-\d\dT[\d:.]+Z/g, 'TIME')
    .replace(/(?<=history\/)\S+/, 'ID')
    .replace(/(?<="durationMs":|pid )\d+|\b[\da-f]{12,}\b/g, 'N');
}

/**
 * Returns a function that runs a command line, and reports its result and the contents of the
 * store.
 */
async function openShell(t, command) {
  const [directory, programs] = [temporaryDirectory(), temporaryDirectory()];
  const script = `#!/bin/sh\nexec '${process.execPath}' '${command}' "$@"\n`;
  writeFileSync(join(programs, 'lockstep'), script, { mode: 0o755 });
  const { endpoints } = await startCluster(t, 1, smallFiles, command);
  const variables = {
    PATH: `${programs}:${process.env.PATH}`,
    LOCKSTEP_ENDPOINTS: endpoints.join(),
    UNUSED_ADDRESS: `127.0.0.1:${await freePorts(1)}`,
  };
  return async (line) => {
    const result = await lockstep(['-c', line], { executable: '/bin/sh', directory, variables });
    await using client = new Client({ endpoints, auth: { name: 'root', password: 'secret' } });
    const { kvs } = await client.range({ prefix: '' });
    const keys = kvs.map(({ key, value, version }) => masked(`${key} (${version}) = ${value}`));
    return { ...result, keys };
  };
}

for (const [subject, table] of Object.entries(sessions)) {
  const title = `${subject}: everyday calls have the exit codes and effects of ${latestRelease}`;
  test(title, { skip: noHistory }, async (t) => {
    const commands = [await releasedCommand(), builtCommand];
    const [runReleased, runPresent] = await Promise.all(
      commands.map((command) => openShell(t, command)),
    );
    for (const row of table.trim().split('\n')) {
      const [, code, marker, line, remedy = ''] = /^\s*(\d+) ([=~]) (.+?)(?: \[(--\S+)\])?$/.exec(
        row,
      );
      const [released, present] = await Promise.all([
        runReleased(line),
        runPresent(`${line} ${remedy}`),
      ]);
      const outcome = ({ code, keys, stdout }) => ({
        ...{ line, code, keys },
        ...(marker === '=' && { stdout }),
      });
      assert.equal(released.code, Number(code), `the release: ${line}\n${released.stderr}`);
      assert.deepEqual(outcome(present), outcome(released));
    }
  });
}
