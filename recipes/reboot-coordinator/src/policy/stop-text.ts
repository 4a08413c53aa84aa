import { nameOf } from './fleet-host.ts';
import type { FleetState } from './fleet-state.ts';
import { type Stop, versionWord } from './records/records.ts';

/** Returns the reason of a stop with the names of its hosts. The record has their ids. */
export function stopReason({ groups }: FleetState, { reason, failures = [] }: Stop): string {
  return failures.reduce((text, failure) => {
    const host = groups.get(failure.group)?.hosts.get(failure.host);
    if (host === undefined) return text;
    const named = `${nameOf(host)}: ${failure.reason}`;
    return text.replace(`${failure.host}: ${failure.reason}`, () => named);
  }, reason);
}

/** Waiting comes first, because `resume` lets hosts boot the version that has failed. */
export function stopCure(version: string): string {
  const resume = `lockstep reboot resume --os-version ${versionWord(version)}`;
  return `hosts take a newer update by themselves; to try this one again: ${resume}`;
}
