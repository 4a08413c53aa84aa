/** Polls an agent's health port. */
import { LinkedController, systemClock } from '@lockstep/client/internal';
import {
  formatReport,
  type NginxReport,
  onlyBalancerHeader,
  reportHeader,
} from '../balancer/nginx-report.ts';
import { httpRequest, isSuccess, reasonOf, textOf } from '../system/http-request.ts';

export type PollResult =
  | { readonly kind: 'serving' | 'drained'; readonly isOnlyBalancer?: boolean | undefined }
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
    const header = response.headers[onlyBalancerHeader];
    const isOnlyBalancer = header === undefined ? undefined : header === 'true';
    if ((await textOf(response, 1)).trim() === 'drained')
      return { kind: 'drained', isOnlyBalancer };
    if (isSuccess(response)) return { kind: 'serving', isOnlyBalancer };
    return { kind: 'failed', why: `HTTP ${response.statusCode}` };
  } catch (error) {
    const why = signal.aborted ? `no response within ${timeoutMs / 1_000} s` : reasonOf(error);
    return { kind: 'failed', why };
  }
}
