import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { TestContext } from 'node:test';
import { fileURLToPath } from 'node:url';
import { Client } from '@lockstep/client';
import { type RunningMember, type StartOptions, startMember } from '@lockstep/server';
import { restoreBackup } from '@lockstep/server/backup';
import { systemClock } from '../../../client/src/base/clock.ts';
import { lockstep, startLockstep } from '../../support/command.ts';
import { type Release, releasesSince } from '../releases.ts';
import {
  type Answer,
  commandLine,
  differences,
  documentsIn,
  type Expected,
  withCurrentProblems,
  withoutRemovedFields,
} from './answers.ts';
import { unpack } from './archive.ts';
import { lastKey, snapshotFile, users } from './stored-values.ts';
import { upgradeAgents } from './upgraded-agents.ts';

interface TestLike {
  after(run: () => Promise<void> | void): void;
}

export const storedFile = (release: Release, name: string) =>
  fileURLToPath(new URL(`${release}/${name}`, import.meta.url));

export function expectedOf(release: Release, name: string): Expected {
  const isCurrent = releasesSince('1.4.0').includes(release);
  const reviver = (key: string, value: unknown): unknown =>
    withoutRemovedFields(key, isCurrent ? value : withCurrentProblems(key, value));
  return JSON.parse(readFileSync(storedFile(release, `${name}.json`), 'utf8'), reviver);
}

export function temporaryDirectory(t: TestLike): string {
  const directory = mkdtempSync(join(tmpdir(), 'lockstep-stored-'));
  t.after(() => rmSync(directory, { recursive: true, force: true }));
  return directory;
}

export function storedDirectory(t: TestLike, release: Release, name: string): string {
  const directory = join(temporaryDirectory(t), name);
  unpack(storedFile(release, `${name}.br`), directory);
  return directory;
}

/**
 * Sets the clock to the time at which the answers for a directory were stored, or later: the state of hosts depends on
 * the time. Must be called before the member starts.
 */
export function returnToStoredTime(
  t: TestContext,
  release: Release,
  laterMs = 0,
  name = 'member',
): void {
  const { answers } = expectedOf(release, name);
  const status = answers.find(({ args }) => args.join(' ') === 'reboot status');
  if (status === undefined) throw new Error('the stored answers have no status of the fleet');
  const [{ at }] = status.documents as [{ readonly at: number }];
  const { now } = Date;
  const offsetMs = at + laterMs - now();
  const wall = () => now() + offsetMs;
  t.mock.method(Date, 'now', wall);
  t.mock.method(systemClock, 'wall', wall);
}

export function startStored(
  dataDir: string,
  options: StartOptions = { name: 'a' },
): Promise<RunningMember> {
  const files = { walSegmentBytes: 64 * 1024, snapshotBytesMin: 128 * 1024 };
  return startMember({ dataDir, listen: '127.0.0.1:0', ...files, ...options });
}

/**
 * Runs the commands of `answers` with this version and returns a sentence for each difference in their output. Stops
 * after a different exit code.
 */
export async function compareAnswers(
  { clientAddress, failed }: Pick<RunningMember, 'clientAddress' | 'failed'>,
  answers: readonly Answer[],
  options: { readonly changing?: readonly RegExp[]; readonly token?: string } = {},
): Promise<string[]> {
  const { changing = [], token } = options;
  const login = token === undefined ? [] : ['--token', token];
  const found: string[] = [];
  let failure: string | undefined;
  failed.then(
    ({ message }) => {
      failure = `the member stopped: ${message}`;
    },
    () => {},
  );
  for (const answer of answers) {
    const running = startLockstep(commandLine(answer.args, clientAddress, login));
    if (answer.args[0] === 'watch') {
      await Promise.race([running.seen(lastKey), running.done]);
      running.stop('SIGINT');
    }
    const { exitCode: code, stdout } = await running.done;
    const documents = documentsIn(stdout.toString());
    found.push(...differences(answer, { code, documents }, changing));
    if (failure !== undefined) return [...found, failure];
    if (code !== answer.code) break;
  }
  return found;
}

/** Restores a stored snapshot file to a new data directory. */
export async function restoreStored(t: TestLike, release: Release, name: string) {
  const dataDir = join(temporaryDirectory(t), 'restored');
  const { keys } = await restoreBackup({
    file: join(storedDirectory(t, release, name), snapshotFile),
    dataDir,
    name: 'a',
    segmentBytes: 64 * 1024,
    revisionBump: 0,
    initialCluster: [{ name: 'a', address: '127.0.0.1:2380' }],
    initialClusterToken: 'lockstep',
  });
  return { dataDir, keys };
}

export async function tokenOfRoot(address: string): Promise<string> {
  const body = JSON.stringify({ name: 'root', password: users.root });
  const response = await fetch(`http://${address}/v1/auth.login`, { method: 'POST', body });
  return (await response.json()).token;
}

export function command(address: string, ...args: readonly string[]) {
  return lockstep(commandLine(args, address));
}

/**
 * Starts the stored member and a client, at the time at which the data was stored or later. The returned signal aborts
 * when the test ends.
 */
export async function openMember(
  t: TestContext,
  release: Release,
  laterMs?: number,
  name = 'member',
) {
  returnToStoredTime(t, release, laterMs, name);
  const over = new AbortController();
  let stop = async (): Promise<void> => {};
  // `t.after` hooks run in order, and the member must stop before its directory is removed.
  t.after(() => stop());
  const member = await startStored(storedDirectory(t, release, name));
  const client = new Client({ endpoints: member.clientAddress });
  stop = async () => {
    over.abort();
    await client.close();
    await member.close();
  };
  await upgradeAgents(member.clientAddress, release);
  return { member, client, signal: over.signal };
}

/** Revokes all leases except one, as if they had expired. */
export async function endLeases({ leases }: Client, except?: string): Promise<void> {
  const ids = await leases.list();
  for (const id of ids.filter((each) => each !== except)) await leases.revoke(id);
}
