/** A stop holds back an update, and not the host: the host learns what to leave out. */
import { ifValid } from '../policy/fault.ts';
import { packagesOf } from '../policy/records/stops.ts';
import { readVersionHold } from '../policy/records/stored-records.ts';
import type { AgentContext } from './context.ts';
import type { Stopped } from './host.ts';

/** Reads which updates are stopped or paused, and tells the host. */
export async function holdBackStopped({ store, settings, until }: AgentContext): Promise<Stopped> {
  const stopped = { versions: [] as string[], packages: [] as string[] };
  for await (const { what, text } of store.records(store.keys.versionPauses, { signal: until })) {
    if (what.kind !== 'versionPause') continue;
    stopped.versions.push(what.version);
    // While a record cannot be read, no host gets a slot.
    stopped.packages.push(...packagesOf(ifValid(() => readVersionHold(text))?.stop));
  }
  settings.host.holdBack(stopped);
  return stopped;
}

/** Returns whether the next boot would start a stopped version, which not even an order permits. */
export async function wouldBootStopped(
  { versions }: Stopped,
  context: AgentContext,
): Promise<boolean> {
  if (versions.length === 0) return false;
  const { target } = await context.settings.host.nextVersion(context.until);
  return target !== undefined && versions.includes(target);
}
