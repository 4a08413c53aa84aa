/**
 * A holder's instructions to its guardian: `NAME JSON` lines, where the last line for each name
 * wins.
 */

import type { ClientAuth } from '../connection/login.ts';
import type { ListedProcess } from '../runtime/process-table-node.ts';
import type { GuardedLease } from '../session/guardian-types.ts';
import type { ClientTls } from '../transport/transport.ts';

/**
 * The processes that work on the holder's behalf. `variable` is a `NAME=value` unique to the
 * command's environment.
 */
export type Workload =
  | { readonly kind: 'nothing' }
  | { readonly kind: 'children' }
  | { readonly kind: 'starting command'; readonly variable: string }
  | { readonly kind: 'command'; readonly variable: string; readonly pid: number };

export interface Instructions {
  readonly pids: { readonly holder: number; readonly guardian: number };
  /** The lock holder's process, or null if processes cannot be listed on this system. */
  readonly holder: ListedProcess | null;
  readonly work: Workload;
  /** The process group that the shell kills, or 0. The shell cannot read it from `work`. */
  readonly group: number;
  readonly credentials: {
    readonly tls: ClientTls | undefined;
    readonly auth: ClientAuth | undefined;
  };
  readonly endpoints: readonly string[];
  readonly leases: readonly GuardedLease[];
}

export const instructionNames: readonly (keyof Instructions)[] = [
  'pids',
  'holder',
  'work',
  'group',
  'credentials',
  'endpoints',
  'leases',
];

/** Returns undefined if the holder died before sending all instructions. */
export function parseInstructions(text: string): Instructions | undefined {
  // Drop an unterminated last line, because the holder may have died while writing it.
  const lines = text.split('\n').slice(0, -1);
  const instructions: Record<string, unknown> = {};
  for (const name of instructionNames) {
    const json = lines.findLast((line) => line.startsWith(`${name} `))?.slice(name.length + 1);
    if (!json) return undefined;
    instructions[name] = JSON.parse(json);
  }
  return instructions as unknown as Instructions;
}
