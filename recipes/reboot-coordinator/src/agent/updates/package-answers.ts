import { follow } from '@lockstep/client/internal';
import type { PackageAnswer } from '../../policy/records/package-questions.ts';
import { recordText } from '../../store/fleet-feed.ts';
import type { AgentContext } from '../context.ts';

const retryMs = 2_000;

/**
 * Answers the questions of `lockstep reboot patched --package` in the host's record. This runs
 * alongside the main loop, whose poll may be downloading updates. Never rejects.
 */
export async function keepAnswering(context: AgentContext, signal: AbortSignal): Promise<void> {
  const { client, keys } = context.store;
  const questions = new Map<string, string>();
  const changes = follow(client, [{ prefix: keys.questions }], {
    signal,
    retryAfter: () => retryMs,
  });
  try {
    for await (const { events, isFirst } of changes) {
      if (isFirst) questions.clear();
      for (const { type, kv } of events) {
        if (type === 'delete') questions.delete(kv.key);
        else questions.set(kv.key, recordText(kv));
      }
      // After a failed write, the next change or progress notification tries again.
      await answer(questions, context, signal).catch(() => {});
    }
  } catch {
    // The session has ended.
  }
}

/** The answers to closed questions stay until the next question, which saves a write. */
async function answer(
  questions: ReadonlyMap<string, string>,
  { settings, store, identity }: AgentContext,
  signal: AbortSignal,
): Promise<void> {
  if (questions.size === 0) return;
  const { host: own } = await store.read(settings.id, { signal });
  const known = new Map(own?.packageAnswers?.map((one) => [one.question, one]));
  if (questions.keys().every((question) => known.has(question))) return;
  const packageAnswers: PackageAnswer[] = [];
  for (const [question, name] of questions) {
    const facts = known.get(question) ?? (await settings.host.describePackage(name, signal));
    packageAnswers.push({ ...facts, question });
  }
  signal.throwIfAborted();
  // Bypass `record`, so that the main loop doesn't take earlier changes by others as seen.
  await store.change(settings.id, ({ host }) => host && { host: { ...host, packageAnswers } }, {
    by: 'agent',
    if: [identity.isOurs],
    signal,
  });
}
