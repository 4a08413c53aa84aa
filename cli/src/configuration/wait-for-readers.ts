import { type Client, pause } from '@lockstep/client';
import { messageOf, readersOf } from '@lockstep/client/internal';
import type { ReaderInfo, ReadersResult } from '@lockstep/client/internal/protocol';
import { folderPrefix } from '@lockstep/config/internal';
import {
  blindSpotsOf,
  type JudgedReader,
  judgeReaders,
  lastChangeOf,
  programText,
  shortList,
} from '@lockstep/editing';
import {
  type Answer,
  exitCodes,
  orTooOld,
  pluralize,
  printableText,
  shellWord,
} from '../framework/index.ts';

/** What an import wrote. */
export interface Written {
  /** The revision at which each key's value or type changed, by the key as it is printed. */
  readonly keys: ReadonlyMap<string, number>;
  readonly undo: string;
}

interface Observation {
  readonly result: ReadersResult;
  readonly readers: readonly JudgedReader[];
  /** The readers that left before they had the change. */
  readonly vanished: readonly ReaderInfo[];
}

/** Longer than a reader takes to notice a type that it may not watch, which it polls for. */
const waitMsMin = 10_000;

/**
 * Waits until the readers of an imported folder use its settings.
 * @param written undefined if the folder already matched the file.
 */
export async function waitForReaders(
  client: Client,
  folder: string,
  written: Written | undefined,
  timeoutMs: number,
): Promise<Answer> {
  try {
    const seen = await observe(client, folder, written, Math.max(waitMsMin, timeoutMs));
    const awaited = seen.readers.filter(({ isBrowser }) => !isBrowser);
    const failed = awaited.filter(({ status }) => status !== 'current');
    const problems = await describeFailures(client, folder, written, failed);
    const doubts = [
      ...(awaited.length + seen.vanished.length === 0 ? ['no program reads this folder'] : []),
      ...seen.vanished.map((one) => `${nameOf(one)} disconnected before it had the change`),
      ...blindSpotsOf(seen.result),
    ];
    const browsers = seen.readers.length - awaited.length;
    const skipped = browsers === 0 ? '' : `; not waiting for ${pluralize(browsers, 'browser')}`;
    const summary = `${awaited.length - failed.length} of ${pluralize(awaited.length + seen.vanished.length, 'reader')} up to date${skipped}`;
    return answerOf(seen.readers, problems, doubts, summary);
  } catch (error) {
    // The import itself has succeeded, so this must not look like a failed write.
    return answerOf([], [], [`cannot check the readers: ${messageOf(error)}`], undefined);
  }
}

function answerOf(
  readers: readonly JudgedReader[],
  problems: readonly string[],
  doubts: readonly string[],
  summary: string | undefined,
): Answer {
  const outcome = problems.length > 0 ? 'failed' : doubts.length > 0 ? 'unconfirmed' : 'confirmed';
  const codes = {
    confirmed: exitCodes.ok,
    failed: exitCodes.different,
    unconfirmed: exitCodes.unconfirmed,
  };
  return {
    json: { outcome, readers },
    text: summary === undefined ? [] : [summary],
    warnings: [
      ...problems,
      ...(doubts.length > 0 ? [`unconfirmed: ${shortList(doubts, '; ')}`] : []),
    ],
    exitCode: codes[outcome],
  };
}

async function observe(
  client: Client,
  folder: string,
  written: Written | undefined,
  waitMs: number,
): Promise<Observation> {
  const revisions = new Map<string, number>();
  const changedAt = async (prefix: string): Promise<number> => {
    const revision =
      revisions.get(prefix) ??
      (lastWriteIn(prefix, written) || (await lastChangeOf(client, { prefix })));
    revisions.set(prefix, revision);
    return revision;
  };
  const idOf = ({ member, connectionId, readerId }: ReaderInfo): string =>
    `${member} ${connectionId} ${readerId}`;
  const pending = new Map<string, ReaderInfo>();
  const deadline = client.clock.now() + waitMs;
  for (let pauseMs = 20; ; pauseMs = Math.min(2 * pauseMs, 500)) {
    const result = await orTooOld(readersOf(client, folder));
    const readers = await judgeReaders(folder, result.readers, changedAt);
    const awaited = readers.filter(({ isBrowser }) => !isBrowser);
    for (const reader of awaited) {
      if (reader.status === 'behind') pending.set(idOf(reader), reader);
      else pending.delete(idOf(reader));
    }
    const isRejected = awaited.some(({ status }) => status === 'rejected');
    const isBehind = awaited.some(({ status }) => status === 'behind');
    // After a rejection, only wait long enough to name the other readers that reject it too.
    if (!isBehind || client.clock.now() >= deadline || (isRejected && pauseMs === 500)) {
      const present = new Set(awaited.map(idOf));
      const vanished = [...pending].flatMap(([id, reader]) => (present.has(id) ? [] : reader));
      return { result, readers, vanished };
    }
    await pause(client.clock, pauseMs);
  }
}

function lastWriteIn(prefix: string, written: Written | undefined): number {
  const start = printableText(prefix);
  let last = 0;
  for (const [key, revision] of written?.keys ?? [])
    if (key.startsWith(start)) last = Math.max(last, revision);
  return last;
}

function nameOf(reader: ReaderInfo): string {
  return `${programText(reader)} (${reader.address})`;
}

/** Returns one message for each kind of failure, with its readers and the way back. */
async function describeFailures(
  client: Client,
  folder: string,
  written: Written | undefined,
  failed: readonly JudgedReader[],
): Promise<string[]> {
  const groups = Map.groupBy(failed, ({ status, staleReason, rejectedKeys = [] }) => {
    if (status === 'behind')
      return `did not receive the change in time${staleReason ? ` (${staleReason})` : ''}`;
    const keys = rejectedKeys.map(printableText).join(', ');
    return `rejected ${keys || 'a key that this user cannot read'}`;
  });
  const messages: string[] = [];
  for (const [what, readers] of groups.entries().take(10)) {
    const remedy = await remedyFor(client, folder, written, readers[0] as JudgedReader);
    const names = shortList(readers.map(nameOf), '\n  ');
    messages.push(`${pluralize(readers.length, 'reader')} ${what}:\n  ${names}\n${remedy}`);
  }
  return messages;
}

async function isUnset(client: Client, key: string): Promise<boolean> {
  for (const keys of [{ key }, { prefix: folderPrefix(key) }]) {
    const reply = await client.range(keys, { countOnly: true }).catch(() => undefined);
    if (reply?.count !== 0) return false;
  }
  return true;
}

/** The rejected key may have been written by an earlier import, or lie outside the folder. */
async function remedyFor(
  client: Client,
  folder: string,
  written: Written | undefined,
  { status, rejectedKeys = [], folders }: JudgedReader,
): Promise<string> {
  const undo = (prefix: string, revision: number): string =>
    `lockstep revert ${shellWord(prefix)} --change ${revision}`;
  const keys = status === 'rejected' ? rejectedKeys : [];
  const isWritten = (key: string): boolean =>
    written?.keys.has(printableText(key)) === true || lastWriteIn(`${key}/`, written) > 0;
  for (const key of keys.some(isWritten) ? [] : keys) {
    const revision = await lastChangeOf(client, { key });
    if (revision === 0 && (await isUnset(client, key)))
      return `${printableText(key)} is not set. To set it: lockstep put ${shellWord(key)} VALUE`;
    const owner = [folder, ...folders].find((one) => key.startsWith(one));
    if (revision === 0 || owner === undefined) continue;
    const cause = `${printableText(key)} was last changed at revision ${revision}`;
    // A check across keys can reject one that is old, because of one that this import changed.
    const both = written && key.startsWith(folder) ? `\nTo undo this import: ${written.undo}` : '';
    return `${cause}. To undo that: ${undo(owner, revision)}${both}`;
  }
  if (written !== undefined) return `To undo this import: ${written.undo}`;
  const revision = await lastChangeOf(client, { prefix: folder });
  return revision === 0
    ? 'The folder has no recent change to undo.'
    : `To undo the folder's last change: ${undo(folder, revision)}`;
}
