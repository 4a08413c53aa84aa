import { setTimeout as sleep } from 'node:timers/promises';
import { type Client, LockstepError, Members } from '@lockstep/client';
import { messageOf } from '@lockstep/client/internal/base';
import { replaceFile } from '@lockstep/client/internal/node';
import { readIfAny } from '../../setup/host-changes.ts';
import { type KnownMembers, knownMembersFile } from './known-members.ts';

interface FollowOptions {
  readonly configured: readonly string[];
  readonly stateDirectory: string;
  readonly report: (line: string) => void;
}

const pollMs = 10_000;

/** Keeps the file of the known members up to date until the signal aborts. Never rejects. */
export async function followMembers(
  client: Client,
  following: FollowOptions,
  signal: AbortSignal,
): Promise<void> {
  while (!signal.aborted) {
    await recordMembers(client, following, signal).catch((error: unknown) => {
      // Ignore store errors, which the agent already reports.
      if (signal.aborted || error instanceof LockstepError) return;
      following.report(`cannot save the member addresses: ${messageOf(error)}`);
    });
    await sleep(pollMs, undefined, { signal }).catch(() => {});
  }
}

async function recordMembers(
  client: Client,
  { configured, stateDirectory, report }: FollowOptions,
  signal: AbortSignal,
): Promise<void> {
  const list = await new Members(client).list({ serializable: true, signal });
  // Give each address the current connection's scheme, so that a password is never sent without
  // TLS.
  const scheme = /^(https?|wss?):\/\//.exec(client.endpoint ?? '')?.[0] ?? '';
  const members = list
    .flatMap(({ clientAddress }) => (clientAddress ? scheme + clientAddress : []))
    .sort();
  // Like the client, ignore the address of a single-member cluster: behind a tunnel, it can lead to
  // another store.
  if (members.length < 2 || client.endpoint === undefined) return;
  const path = knownMembersFile(stateDirectory);
  const text = `${JSON.stringify({ configured, members } satisfies KnownMembers)}\n`;
  if (text === (await readIfAny(path))) return;
  await replaceFile(path, text, { prepare: async () => {} });
  report(`saved the member addresses: ${members.join(', ')}`);
}
