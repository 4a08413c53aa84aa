/**
 * Records whether the cluster has ever had other members. The member writes the record itself,
 * because members can be added from any host, and keeps it outside its data directory, because it
 * is needed once that directory is lost.
 */
import { existsSync, mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { dirname } from 'node:path';
import type { Paths } from '../host-files/paths.ts';
import { type PlannedFile, publicMode, readIfAny } from './host-changes.ts';

export type PastMembership = 'single' | 'multiple' | 'unknown';

export function newMembershipRecord({ membership }: Paths): PlannedFile {
  return { path: membership, text: 'single\n', mode: publicMode, owner: 'lockstep' };
}

export async function pastMembership({ membership }: Paths): Promise<PastMembership> {
  const text = (await readIfAny(membership))?.trim();
  return text === 'single' || text === 'multiple' ? text : 'unknown';
}

export function recordMembership({ membership }: Paths, hasPeers: boolean): void {
  if (existsSync(membership)) {
    if (!hasPeers || readFileSync(membership, 'utf8') === 'multiple\n') return;
    // Delete the old record first. That works even on a full disk, and a missing record is the safe
    // default.
    rmSync(membership);
  }
  mkdirSync(dirname(membership), { recursive: true });
  writeFileSync(membership, hasPeers ? 'multiple\n' : 'single\n', { flush: true });
}
