import type { CheckOutcome } from '../agent/check-outcome.ts';
import { PolicyError } from '../policy/policy-error.ts';
import { namesText } from '../system/format-text.ts';
import { httpRequest, isSuccess, textOf } from '../system/http-request.ts';
import {
  answerMebibytesMax,
  type ListedAlert,
  parseResponse,
  type Rule,
  readRules,
  readStart,
  type ServerStart,
  warningsMessage,
} from './prometheus-api.ts';

type NameMatcher = Pick<RegExp, 'test'>;

/** Which alerts of a Prometheus server must not fire. */
export interface AlertFilter {
  /** The URL of the server's `/api/v1/alerts` endpoint. */
  readonly url: string;
  /** Only alerts with these names count. Default: all. */
  readonly only: NameMatcher | undefined;
  readonly ignore: NameMatcher | undefined;
}

/**
 * How long a restarted Prometheus needs before its rules can be trusted: two scrapes at the default
 * interval, the minimum for `rate()`.
 */
const warmUpMs = 120_000;

const passed: CheckOutcome = { isHealthy: true };
const failed = (why: string): CheckOutcome => ({ isHealthy: false, why });
const cannotTell = (why: string): CheckOutcome => failed(`cannot tell: ${why}`);

/** Parses `http://prometheus:9090?ignore=Watchdog|Info.*`. @throws PolicyError */
export function parseAlertFilter(text: string, url: URL): AlertFilter {
  const unknown = [...url.searchParams.keys()].find((name) => name !== 'only' && name !== 'ignore');
  if (unknown !== undefined) {
    throw new PolicyError(`"${text}": unknown parameter ${unknown}; use only= or ignore=`);
  }
  const base = `${url.origin}${url.pathname.replace(/\/+$/, '')}`;
  return {
    url: `${base}/api/v1/alerts`,
    only: parseNameMatcher(text, url, 'only'),
    ignore: parseNameMatcher(text, url, 'ignore'),
  };
}

/**
 * Returns a matcher for a parameter's patterns. In a URL, `+` is a space and `#` ends the query,
 * whereas in a regular expression both are part of the pattern, so either reading is accepted.
 */
function parseNameMatcher(text: string, url: URL, parameter: string): NameMatcher | undefined {
  const values = url.searchParams.getAll(parameter);
  if (values.length === 0) return undefined;
  if (parameter === 'only' && values.every((value) => value === '')) {
    throw new PolicyError(`"${text}": only= is empty, so no alert would match`);
  }
  const query = `${url.search}${url.hash}`.replaceAll('+', '%2B');
  const typed = new URLSearchParams(query).getAll(parameter);
  const patterns = values.flatMap((value, at) => {
    const meanings = [value, typed[at] ?? value].flatMap(patternIfValid);
    if (meanings.length > 0) return meanings;
    throw new PolicyError(`"${text}": ${parameter} is not a valid regular expression`);
  });
  return { test: (name) => patterns.some((pattern) => pattern.test(name)) };
}

function patternIfValid(source: string): RegExp[] {
  try {
    return [new RegExp(`^(?:${source})$`)];
  } catch {
    return [];
  }
}

/**
 * Runs an `alerts:` check, which passes if no matching alert is firing and the matching rules are
 * being evaluated.
 * @throws Error if the server cannot be queried.
 */
export async function alertsCheck(
  { url, only, ignore }: AlertFilter,
  signal: AbortSignal,
): Promise<CheckOutcome> {
  const matches = (name: string): boolean =>
    only?.test(name) !== false && ignore?.test(name) !== true;
  const listed = await checkFiringAlerts(url, matches, signal);
  if (!listed.isHealthy) return listed;
  const all = await readRules(url, signal);
  if (all.length === 0) {
    return cannotTell('the server has no alerting rule; use the server that evaluates your rules');
  }
  const rules = all.filter(({ name }) => matches(name));
  if (rules.length === 0) {
    return cannotTell('the filter leaves no alerting rule of the server; correct only= or ignore=');
  }
  // Read the start time last, to detect a restart between the requests.
  // A restart goes unnoticed with Mimir, behind Thanos Query, or if a proxy hides that endpoint.
  return checkRules(rules, await readStart(url, signal));
}

async function checkFiringAlerts(
  url: string,
  matches: (name: string) => boolean,
  signal: AbortSignal,
): Promise<CheckOutcome> {
  const response = await httpRequest(new URL(url), { signal });
  if (!isSuccess(response)) {
    response.destroy();
    return failed(`answers ${response.statusCode}`);
  }
  const text = await textOf(response, answerMebibytesMax);
  const { data, warnings } = parseResponse<{ alerts?: readonly ListedAlert[] }>(text);
  if (!Array.isArray(data?.alerts)) {
    return Array.isArray(data)
      ? failed('this looks like Alertmanager; use the Prometheus address instead')
      : failed('the response is not from Prometheus');
  }
  const firing = data.alerts
    .filter(({ state }: ListedAlert) => state === 'firing')
    .map(({ labels }: ListedAlert) => String(labels?.alertname ?? 'an alert without a name'))
    .filter(matches);
  if (firing.length > 0) return failed(`firing: ${listOf(firing)}`);
  return warnings?.length ? cannotTell(warningsMessage) : passed;
}

function checkRules(rules: readonly Rule[], start: ServerStart | undefined): CheckOutcome {
  const named = (test: (rule: Rule) => boolean): string | undefined => {
    const names = rules.filter(test).map(({ name }) => name);
    return names.length === 0 ? undefined : listOf(names);
  };
  const firing = named(({ state }) => state === 'firing');
  if (firing !== undefined) return failed(`firing: ${firing}`);
  const failing = named(({ state }) => state === 'failing');
  if (failing !== undefined) {
    return cannotTell(`the evaluation fails: ${failing}; repair the rule, or add it to ignore=`);
  }
  const waiting = named(({ state }) => state === 'not evaluated');
  if (waiting !== undefined) return cannotTell(`not evaluated yet: ${waiting}`);
  if (start === undefined) return passed;
  const pending = named((rule) => mayHaveFired(rule, start));
  if (pending !== undefined) return cannotTell(`pending since the server has started: ${pending}`);
  return rules.some(({ evaluatedAt }) => evaluatedAt < start.readyAt + warmUpMs)
    ? cannotTell('the server has just started, and needs a few minutes to collect samples')
    : passed;
}

/** Returns whether a pending alert of the rule may have fired before the server's start. */
function mayHaveFired(rule: Rule, { startedAt, readyAt }: ServerStart): boolean {
  const marginMs = warmUpMs + rule.intervalMs;
  return rule.pendingSince.some((since) =>
    // The server has restored the alert's original start time. If it was firing, it fires again at
    // the next evaluation.
    since < startedAt - marginMs
      ? since + rule.forMs <= rule.evaluatedAt
      : since <= readyAt + marginMs,
  );
}

function listOf(names: readonly string[]): string {
  return namesText([...new Set(names)].sort());
}
