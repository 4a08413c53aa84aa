/** One member with many keys. */
import assert from 'node:assert/strict';
import { tmpdir } from 'node:os';
import { setTimeout as sleep } from 'node:timers/promises';
import { type MemberPlan, planMembers } from '../support/processes/real-cluster.ts';
import type { Server } from '../support/processes/server.ts';
import { endpointOf, fill as putAll, type System, serverOf } from './clusters.ts';
import type { Endpoint } from './model.ts';
import { scratchDirectory } from './processes.ts';

export const value = 'v'.repeat(256);
export const keyName = (at: number): string => `key-${String(at).padStart(12, '0')}`;

export interface OneMember {
  readonly endpoint: Endpoint;
  readonly plan: MemberPlan;
  readonly server: Server;
}

export async function startOne(system: System): Promise<OneMember> {
  const [plan] = await planMembers(1, [], scratchDirectory(tmpdir()));
  assert.ok(plan !== undefined);
  const member = { endpoint: endpointOf(plan), plan, server: serverOf(system, plan) };
  member.server.start();
  await answering(system, member);
  return member;
}

/**
 * Resolves when the member has accepted a write. Has no time limit, because the benchmark measures
 * this time.
 */
export async function answering(system: System, { endpoint, server }: OneMember): Promise<void> {
  for (;;) {
    const answered = await system.put(endpoint, ['probe'], '1').then(
      () => true,
      () => false,
    );
    if (answered) return;
    if (!server.isRunning) throw new Error(server.describe());
    await sleep(20);
  }
}

/** Writes the keys from `from` up to `to`. */
export async function fill(
  system: System,
  { endpoint }: Pick<OneMember, 'endpoint'>,
  [from, to]: readonly [number, number],
): Promise<void> {
  const keys = Array.from({ length: to - from }, (_, at) => keyName(from + at));
  await putAll(system, endpoint, keys, value);
}

/**
 * Reads keys in chunks and parses only the last key of each chunk, because parsing would delay the
 * puts that the same process measures.
 */
export async function scanUnread({ host, port }: Endpoint, keys: number): Promise<void> {
  let after = {};
  for (let seen = 0; seen < keys;) {
    const body = JSON.stringify({ prefix: 'key-', ...after });
    const answer = await fetch(`http://${host}:${port}/v1/kv.scan`, { method: 'POST', body });
    const text = await answer.text();
    const last = text.slice(text.lastIndexOf('"key":"') + 7).split('"', 1)[0] ?? '';
    const revision = Number(/"revision":(\d+),"kvs"/.exec(text)?.[1]);
    after = { after: last, revision };
    seen = Number(last.slice('key-'.length)) + 1;
  }
}
