import type { Endpoint, LockStyle, OtherLock } from '../model.ts';

/** A command for a contender process. Each command has one numeric response. */
export type Command =
  /** Opens the connection. */
  | {
      readonly do: 'open';
      readonly style: LockStyle | OtherLock;
      readonly endpoint: Endpoint;
      readonly ttl: number;
    }
  /** Responds with the time at which the lock is held. */
  | { readonly do: 'acquire'; readonly name: string }
  /** Responds with the time before the release. */
  | { readonly do: 'release'; readonly name: string }
  /** Responds with the time at which the lock's `lost` signal aborts. */
  | { readonly do: 'await loss'; readonly name: string };

/** Returns the milliseconds of the machine's monotonic clock, which all processes share. */
export function monotonicMs(): number {
  return Number(process.hrtime.bigint()) / 1e6;
}

export interface Numbered {
  readonly id: number;
  readonly command: Command;
}

export interface Answer {
  readonly id: number;
  readonly value?: number;
  readonly failure?: string;
}
