/**
 * Logs what an auditor asks for. A request is logged by the process that received it, because the
 * state machine knows no addresses, and would repeat each line on every member and at each replay.
 */
import { RequestError } from '@lockstep/client/internal/protocol';
import type { Clock } from '../../io-interfaces.ts';
import type { Caller } from '../caller.ts';
import { type AuditedAction, type AuditFields, detailsOf, quoted } from './audited-requests.ts';
import { FailedLogins } from './failed-logins.ts';

export type WriteAuditLine = (
  event: 'audit' | 'login_failed',
  sentence: string,
  fields: AuditFields,
) => void;

/** Stands for work that was requested through the member's data directory or its settings. */
export const localCaller: Caller = { name: 'anyone', permits: undefined, address: 'local' };

export class AuditLog {
  readonly #write: WriteAuditLine;
  readonly #logins: FailedLogins;

  constructor(write: WriteAuditLine, clock: Pick<Clock, 'every'>) {
    this.#write = write;
    this.#logins = new FailedLogins(clock, (sentence, fields) =>
      write('login_failed', sentence, fields),
    );
  }

  /** Logs a request once it has ended, unless it is certain that it had no effect. */
  async request<Reply extends object>(
    action: AuditedAction,
    caller: Caller,
    request: object,
    running: Reply | Promise<Reply>,
  ): Promise<Reply> {
    try {
      const reply = await running;
      this.#log(action, caller, 'ok', detailsOf(action, request, reply));
      return reply;
    } catch (error) {
      // A backup that failed to start has revealed nothing.
      if (mayHaveRun(error) && action !== 'maintenance.snapshot')
        this.#log(action, caller, 'unknown', detailsOf(action, request, {}));
      throw error;
    }
  }

  /** @param user undefined unless that user exists, because a mistyped name is often a password. */
  loginFailed(user: string | undefined, address: string | undefined): void {
    this.#logins.add(user, address);
  }

  /** Logs the failed logins that have only been counted so far. */
  close(): void {
    this.#logins.close();
  }

  #log(
    action: AuditedAction,
    caller: Caller,
    outcome: 'ok' | 'unknown',
    details: AuditFields,
  ): void {
    const { address = 'unknown' } = caller;
    const who = userFieldsOf(caller);
    const by = listed(who) || ' an anonymous caller';
    const doubt = outcome === 'ok' ? '' : ' may have been run';
    const sentence = `${action}${listed(details)}${doubt} by${by} from ${address}`;
    this.#write('audit', sentence, { action, ...who, address, outcome, ...details });
  }
}

function mayHaveRun(error: unknown): boolean {
  return !(error instanceof RequestError) || error.kind.ambiguous;
}

/** A gateway cannot verify the name in a token that another gateway has issued. */
export function userFieldsOf({ identity, upstreamUser }: Caller): AuditFields {
  if (upstreamUser?.claimedName !== undefined) return { claimedUser: upstreamUser.claimedName };
  return identity === undefined ? {} : { user: identity.user };
}

export function listed(fields: AuditFields): string {
  return Object.entries(fields)
    .map(([name, value]) => ` ${name}=${typeof value === 'string' ? quoted(value) : value}`)
    .join('');
}
