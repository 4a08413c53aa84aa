/** Polls an agent's health port, and decides what the result means for its host. */
import { LinkedController, systemClock } from '@lockstep/client/internal';
import { formatReport, type NginxReport, reportHeader } from '../balancer/nginx-report.ts';
import { httpRequest, isSuccess, reasonOf, textOf } from '../http-request.ts';
import type { Mark } from './server-list.ts';

/** `missed`: one check has failed, which is tolerated. */
export type Health = 'serving' | 'missed' | Mark;

export type PollResult =
  | { readonly kind: 'serving' | 'drained' }
  | { readonly kind: 'failed'; readonly why: string };

const timeoutMs = 5_000;

/** Never rejects. */
export function pollAgent(url: URL, report: NginxReport): Promise<PollResult> {
  const limited = new LinkedController().abortAfter(systemClock, timeoutMs);
  return limited.during((signal) => request(url, report, signal));
}

async function request(url: URL, report: NginxReport, signal: AbortSignal): Promise<PollResult> {
  try {
    const headers = { [reportHeader]: formatReport(report) };
    const response = await httpRequest(url, { headers, signal });
    if ((await textOf(response, 1)).trim() === 'drained') return { kind: 'drained' };
    if (isSuccess(response)) return { kind: 'serving' };
    return { kind: 'failed', why: `HTTP ${response.statusCode}` };
  } catch (error) {
    const why = signal.aborted ? `no response within ${timeoutMs / 1_000} s` : reasonOf(error);
    return { kind: 'failed', why };
  }
}

/** A drained host stays drained until it passes a check, because it can't respond while it reboots. */
export function nextHealth(was: Health, { kind }: PollResult): Health {
  if (kind !== 'failed') return kind;
  if (was === 'drained') return was;
  return was === 'serving' ? 'missed' : 'failing';
}

export function markOf(health: Health | undefined): Mark | undefined {
  return health === 'drained' || health === 'failing' ? health : undefined;
}
