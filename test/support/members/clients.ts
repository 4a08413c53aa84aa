import type { TestContext } from 'node:test';
import { Client, type ClientOptions, type Watch, type WatchEvent } from '@lockstep/client';
import { FakeMember } from './fake-member.ts';
import { TestStore } from './test-store.ts';

type StartOptions = Parameters<typeof FakeMember.start>[0];

export async function startMember(
  context: TestContext,
  options: StartOptions = {},
): Promise<FakeMember> {
  const member = await FakeMember.start(options);
  context.after(() => member.stop());
  return member;
}

export async function startPair(context: TestContext): Promise<[FakeMember, FakeMember]> {
  const store = new TestStore();
  return [
    await startMember(context, { store, memberId: '1' }),
    await startMember(context, { store, memberId: '2' }),
  ];
}

/** Reconnects immediately, so that tests do not depend on time. */
export const fastReconnect = { connection: { baseMs: 1, capMs: 1 }, learnEndpoints: false };

export function connect(
  context: TestContext,
  members: FakeMember | readonly FakeMember[],
  options: ClientOptions = {},
): Client {
  const list = members instanceof FakeMember ? [members] : members;
  const endpoints = list.map(({ address }) => address);
  const client = new Client({ endpoints, ...fastReconnect, ...options });
  // Do not wait for pending calls: the test's clock may be stopped.
  context.after(() => client.close({ drainMs: 0 }));
  return client;
}

/**
 * Resolves once a connection attempt has failed. Without it, a call with a short timeout may expire
 * before the client knows why it cannot connect.
 */
export async function failedAttempt(client: Client): Promise<void> {
  const over = new AbortController();
  const connecting = client.ready({ signal: over.signal, timeoutMs: Infinity }).catch(() => {});
  for await (const { reason, state } of client.connections()) {
    if (reason !== undefined || state === 'connected') break;
  }
  over.abort();
  await connecting;
}

/** Returns the next `count` events as "type key=value@revision". */
export async function take(watch: AsyncIterator<WatchEvent>, count: number): Promise<string[]> {
  const taken: string[] = [];
  while (taken.length < count) {
    const { value, done } = await watch.next();
    if (done) break;
    const event: WatchEvent = value;
    taken.push(`${event.type} ${event.kv.key}=${event.kv.value}@${event.revision}`);
  }
  return taken;
}

export function iterate(watch: Watch): AsyncIterator<WatchEvent> {
  return watch[Symbol.asyncIterator]();
}
