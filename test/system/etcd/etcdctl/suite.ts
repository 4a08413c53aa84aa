import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { after, before, test } from 'node:test';
import type { Deployment } from '../../../support/processes/deployment.ts';
import { temporaryDirectory } from '../../../support/processes/processes.ts';
import { script } from './script.ts';
import { runShell, type ShellCommand } from './shell-command.ts';

const has = (program: string): boolean => spawnSync(program, ['version']).error === undefined;
/** The reason why the script cannot run, or false. */
export const noEtcdctl = has('etcdctl')
  ? false
  : "etcdctl is missing; install Debian's package etcd-client";

function matches(output: string, expected: string | RegExp): boolean {
  return typeof expected === 'string' ? output === expected : expected.test(output);
}

async function check(command: ShellCommand, variables: Record<string, string>): Promise<void> {
  const { line, prints, exits = 0, meanwhile, saves } = command;
  let beside: ReturnType<typeof runShell> | undefined;
  const { output, code } = await runShell(line, variables, (printed) => {
    if (meanwhile?.[0].test(printed)) beside ??= runShell(meanwhile[1], variables);
    return exits === 'never' && matches(printed, prints) ? 'interrupt' : 'continue';
  });
  if (typeof prints === 'string') assert.equal(output, prints, line);
  else assert.match(output, prints, line);
  if (exits !== 'never') assert.equal(code, exits, `the exit code of ${line}; ${output}`);
  if (beside !== undefined) assert.equal((await beside).code, 0, meanwhile?.[1]);
  if (saves !== undefined && typeof prints !== 'string') {
    variables[saves] = prints.exec(output)?.[1] ?? '';
  }
}

/**
 * Returns a folder with an etcdctl that waits longer than 2 s for a connection, because a busy
 * machine needs that to check a password. In etcdctl 3.4, variables for these limits have no
 * effect.
 */
function patientEtcdctl(directory: string): string {
  const folder = join(directory, 'bin');
  mkdirSync(folder);
  const script = `#!/bin/sh\nPATH='${process.env.PATH}'\nexec etcdctl --dial-timeout=5s "$@"\n`;
  writeFileSync(join(folder, 'etcdctl'), script, { mode: 0o755 });
  return folder;
}

/** Returns the id of a follower in hexadecimal, as etcdctl prints it. */
async function followerOf(variables: Record<string, string>): Promise<string> {
  const { output } = await runShell('etcdctl endpoint status', variables);
  const row = output.split('\n').find((each) => each.split(', ')[4] === 'false');
  return row?.split(', ')[1] ?? '';
}

/** Adds a test for each part of the script, which runs with this number of members. */
export function runsScript(count: number, serve: (count: number) => Promise<Deployment>): void {
  let served: Deployment;
  let variables: Record<string, string>;
  before(async () => {
    served = await serve(count);
    // Some commands of etcdctl 3.4 send an endpoint with `http://` as the authority, so one suite
    // uses this form.
    const scheme = count === 1 ? 'http://' : '';
    const endpoints = served.endpoints.map((endpoint) => scheme + endpoint).join(',');
    const directory = temporaryDirectory();
    variables = {
      ETCDCTL_API: '3',
      ETCDCTL_ENDPOINTS: endpoints,
      ONE: served.endpoints[0] ?? '',
      DIRECTORY: directory,
      PATH: `${patientEtcdctl(directory)}:${process.env.PATH}`,
    };
  });
  after(() => served?.kill());

  for (const [name, commands] of Object.entries(script)) {
    test(name, async () => {
      for (const command of commands) {
        if (command.notWith === count) continue;
        if (command.line.includes('$FOLLOWER')) {
          variables.FOLLOWER = await followerOf(variables);
        }
        await check(command, variables);
      }
    });
  }
}
