/** Reads the API of Prometheus, and the parts of it that Thanos, Mimir and vmalert have. */
import { httpRequest, isSuccess, textOf } from '../system/http-request.ts';

/**
 * An alerting rule. Times are in milliseconds on the server's clock, and NaN if the server doesn't
 * report them.
 */
export interface Rule {
  readonly name: string;
  readonly state: 'firing' | 'failing' | 'not evaluated' | 'evaluated';
  readonly evaluatedAt: number;
  readonly intervalMs: number;
  /** How long an alert is pending before it fires. */
  readonly forMs: number;
  /** Since when each pending alert has been active. */
  readonly pendingSince: readonly number[];
}

export interface ServerStart {
  readonly startedAt: number;
  /** When the server began to collect samples and to evaluate rules. */
  readonly readyAt: number;
}

export interface ApiResponse<Data> {
  readonly data?: Data;
  /** Thanos and Mimir add warnings if some of their sources have not answered. */
  readonly warnings?: readonly unknown[];
}

export interface ListedAlert {
  readonly state?: unknown;
  readonly activeAt?: string;
  readonly labels?: { readonly alertname?: unknown };
}

interface ListedGroup {
  readonly interval?: number;
  readonly rules?: readonly ListedRule[];
}

interface ListedRule {
  readonly type?: unknown;
  readonly name?: unknown;
  readonly state?: unknown;
  readonly health?: unknown;
  readonly duration?: number;
  readonly lastEvaluation?: string;
  readonly alerts?: readonly ListedAlert[];
}

export const answerMebibytesMax = 64;
export const warningsMessage = 'the response has warnings';
/** The longest that Prometheus is expected to take to load its data at startup. */
const replayMsMax = 3_600_000;

/** Returns the alerting rules. @throws Error if the server does not list its rules. */
export async function readRules(alertsUrl: string, signal: AbortSignal): Promise<Rule[]> {
  const url = new URL('rules?type=alert', alertsUrl);
  const response = await httpRequest(url, { signal });
  if (!isSuccess(response)) {
    response.destroy();
    throw new Error(`${url.pathname} answers ${response.statusCode}`);
  }
  const text = await textOf(response, answerMebibytesMax);
  const { data, warnings } = parseResponse<{ groups?: readonly ListedGroup[] }>(text);
  if (warnings?.length) throw new Error(warningsMessage);
  if (!Array.isArray(data?.groups)) throw new Error(`${url.pathname} lists no rules`);
  return data.groups.flatMap(({ interval = 0, rules }: ListedGroup) =>
    (rules ?? []).filter(({ type }) => type !== 'recording').map((rule) => ruleOf(rule, interval)),
  );
}

function ruleOf(listed: ListedRule, intervalSeconds: number): Rule {
  const evaluatedAt = Date.parse(listed.lastEvaluation ?? '');
  return {
    name: String(listed.name),
    state: stateOf(listed, evaluatedAt),
    evaluatedAt,
    intervalMs: intervalSeconds * 1_000,
    forMs: (listed.duration ?? 0) * 1_000,
    pendingSince: (listed.alerts ?? [])
      .filter(({ state }) => state === 'pending')
      .map(({ activeAt }) => Date.parse(activeAt ?? '')),
  };
}

function stateOf({ state, health }: ListedRule, evaluatedAt: number): Rule['state'] {
  if (state === 'firing') return 'firing';
  if (health === 'err') return 'failing';
  // Until the first evaluation, vmalert gives the health "ok" and a time in the year 1.
  return health === 'unknown' || evaluatedAt <= 0 ? 'not evaluated' : 'evaluated';
}

/** Returns when the server started; undefined if, like Mimir, it doesn't report that. */
export async function readStart(
  alertsUrl: string,
  signal: AbortSignal,
): Promise<ServerStart | undefined> {
  const info = await fetchOptional(new URL('status/runtimeinfo', alertsUrl), signal);
  const { data } = parseResponse<{ startTime?: string; lastConfigTime?: string }>(info);
  if (data?.startTime !== undefined) {
    const startedAt = Date.parse(data.startTime);
    // Use the time at which the configuration was loaded, which happens after the data is read,
    // unless it is so late that it must be a reload.
    const loadedAt = Date.parse(data.lastConfigTime ?? '');
    const isOfStart = loadedAt > startedAt && loadedAt - startedAt <= replayMsMax;
    return { startedAt, readyAt: isOfStart ? loadedAt : startedAt };
  }
  // vmalert exposes its start time only as a metric.
  const metrics = await fetchOptional(new URL('../../metrics', alertsUrl), signal);
  const [, seconds] = /^process_start_time_seconds (\S+)/m.exec(metrics) ?? [];
  if (seconds === undefined) return undefined;
  const startedAt = Number(seconds) * 1_000;
  return { startedAt, readyAt: startedAt };
}

/**
 * Fetches an optional endpoint. Returns an empty string if the server lacks it or a proxy hides it.
 * @throws Error if the endpoint fails.
 */
async function fetchOptional(url: URL, signal: AbortSignal): Promise<string> {
  const response = await httpRequest(url, { signal });
  if (isSuccess(response)) return textOf(response, answerMebibytesMax);
  response.destroy();
  const { statusCode: status = 0 } = response;
  const hasFailed = status === 408 || status === 429 || (status >= 500 && status !== 501);
  if (hasFailed) throw new Error(`${url.pathname} answers ${status}`);
  return '';
}

export function parseResponse<Data>(text: string): ApiResponse<Data> {
  try {
    return JSON.parse(text) ?? {};
  } catch {
    return {};
  }
}
