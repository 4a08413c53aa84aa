import { connect } from 'node:net';
import type { Client } from '@lockstep/client';
import { type Address, parseAddress } from '@lockstep/client/internal';
import { systemClock } from '@lockstep/client/internal/base';
import type { CheckOutcome } from '../agent/check-outcome.ts';
import { documentedResult, outcomeOf } from '../agent/check-outcome.ts';
import type { CheckResult } from '../agent/host.ts';
import { durationText } from '../policy/duration-text.ts';
import { PolicyError } from '../policy/policy-error.ts';
import { oneLine } from '../system/format-text.ts';
import { httpRequest, isSuccess, reasonOf } from '../system/http-request.ts';
import { isPlannedRestart, restartProperties } from '../system/planned-restarts.ts';
import {
  failureOf,
  ranToCompletion,
  runProgram,
  runShell,
  withoutCredentials,
} from '../system/shell-command.ts';
import { showUnits } from '../system/systemd.ts';
import { type AlertFilter, alertsCheck, parseAlertFilter } from './prometheus-alerts-check.ts';

/** A health check of a host. `text` is the check as configured. */
export type Check =
  | { readonly kind: 'unit'; readonly text: string; readonly unit: string }
  | { readonly kind: 'http'; readonly text: string; readonly url: string }
  | {
      readonly kind: 'tcp';
      readonly text: string;
      readonly host: string;
      readonly port: number;
    }
  | { readonly kind: 'alerts'; readonly text: string; readonly filter: AlertFilter }
  | {
      readonly kind: 'command';
      readonly text: string;
      readonly line: string;
      /** Set for a command from a policy, which runs without this process's credentials. */
      readonly isStored?: true | undefined;
    }
  | { readonly kind: 'key'; readonly text: string; readonly key: string };

/** The formats that `parseCheck` accepts, for error messages. */
export const checkForms = [
  'unit:<name>',
  'http://<url>',
  'https://<url>',
  'tcp:<host>:<port>',
  'alerts:http://<prometheus>:9090',
  'command:<shell command>',
  'key:<key>',
] as const;

/** Checks whether a key exists in the store. `{id}` in the key is replaced with the host ID. */
export type KeyCheck = (key: string, signal: AbortSignal) => Promise<CheckResult>;

export interface CheckContext {
  readonly env: NodeJS.ProcessEnv;
  /** The timeout of each check, in milliseconds. */
  readonly timeoutMs: number;
  readonly signal: AbortSignal;
  readonly keyCheck?: KeyCheck | undefined;
}

const passed: CheckOutcome = { isHealthy: true };
const failed = (why: string): CheckOutcome => ({ isHealthy: false, why });
/** The result of an inconclusive check, which counts as failing. */
const cannotTell = (why: string): CheckOutcome => failed(`cannot tell: ${why}`);

/**
 * The time from SIGTERM to SIGKILL for a check. It is shorter than for drain commands, because a
 * check has no state to save.
 */
const commandGraceMs = 1_000;

/**
 * Parses a check.
 *
 * @throws {PolicyError} if the kind is unknown or the value is invalid.
 */
export function parseCheck(text: string): Check {
  const [, kind, value = ''] =
    /^(unit|https?|tcp|alerts|command|key):(.*)$/s.exec(text.trim()) ?? [];
  switch (kind) {
    case 'unit':
      if (/^[\w:.@\\][\w:.@\\-]*$/.test(value)) return { kind, text, unit: value };
      throw new PolicyError(
        `"${text}": use the name of a systemd unit, such as unit:nginx.service`,
      );
    case 'http':
    case 'https':
      return { kind: 'http', text, url: checkedUrl(text) };
    case 'tcp':
      return { kind, text, ...checkedAddress(text, value) };
    case 'alerts':
      return { kind, text, filter: parseAlertFilter(text, new URL(checkedUrl(value))) };
    case 'command':
      if (value.trim() !== '') return { kind, text, line: value.trim() };
      throw new PolicyError('a "command:" check needs a command after the colon');
    case 'key':
      if (value !== '') return { kind, text, key: value };
      throw new PolicyError(
        'a "key:" check needs a key after the colon, such as key:apps/web/{id}',
      );
    default:
      throw new PolicyError(`"${text}" is not a valid check; use one of ${checkForms.join(', ')}`);
  }
}

/**
 * Runs all checks concurrently, each with its own timeout. `why` lists every failure. Never
 * rejects.
 */
export async function runChecks(
  checks: readonly Check[],
  context: CheckContext,
): Promise<CheckOutcome> {
  const results = await Promise.all(checks.map((check) => runCheck(check, context)));
  const whys = results.flatMap((result) => (result.isHealthy ? [] : [result.why]));
  return whys.length === 0 ? passed : failed(whys.join('; '));
}

/** Runs one check. Never rejects; a timeout counts as a failure. */
export async function runCheck(check: Check, context: CheckContext): Promise<CheckOutcome> {
  const name = oneLine(check.text, 200);
  try {
    const result = await resultOf(check, context);
    return result.isHealthy ? passed : failed(`${name}: ${result.why}`);
  } catch (error) {
    return failed(`${name}: ${oneLine(reasonOf(error), 300)}`);
  }
}

function resultOf(check: Check, context: CheckContext): Promise<CheckOutcome> {
  switch (check.kind) {
    case 'unit':
      return unitCheck(check.unit, context);
    case 'http':
      return withTimeout(context, (signal) => httpCheck(check.url, signal));
    case 'alerts':
      return withTimeout(context, (signal) => alertsCheck(check.filter, signal).catch(queryFailed));
    case 'tcp':
      return withTimeout(context, (signal) => tcpCheck(check, signal));
    case 'command':
      return commandCheck(check.line, {
        ...context,
        env: check.isStored ? withoutCredentials(context.env) : context.env,
      });
    case 'key': {
      const { keyCheck } = context;
      if (keyCheck === undefined)
        return Promise.resolve(cannotTell('this agent has no store connection for key: checks'));
      return withTimeout(context, (signal) =>
        keyCheck(check.key, signal).then(outcomeOf, queryFailed),
      );
    }
  }
}

/** Returns the result of a check whose server couldn't be queried. */
function queryFailed(error: unknown): CheckOutcome {
  return cannotTell(oneLine(reasonOf(error), 300));
}

/**
 * Parses a check that is part of a policy.
 * @throws PolicyError, also for a command that this process refuses to run.
 */
export function parseStoredCheck(text: string, runsCommands: boolean): Check {
  const check = parseCheck(text);
  if (check.kind !== 'command') return check;
  if (runsCommands) return { ...check, isStored: true };
  throw new PolicyError(
    `"${oneLine(text, 200)}" was not run because it comes from the store; remove it from the policy, or use --allow-store-commands`,
  );
}

async function unitCheck(unit: string, context: CheckContext): Promise<CheckOutcome> {
  const words = ['systemctl', 'is-active', unit];
  const end = await runProgram(words, { ...context, graceMs: commandGraceMs });
  if (end.code === 0) return passed;
  const state = oneLine(end.output, 100);
  if (end.code === undefined || state === '') return cannotTell(failureOf(end));
  if (state !== 'activating' && state !== 'deactivating') return failed(`is ${state}`);
  return withTimeout(context, async (signal) => {
    const query = { env: context.env, signal };
    const shown = await showUnits([unit], restartProperties, query);
    const [found] = 'value' in shown ? shown.value : [];
    return found && (await isPlannedRestart(found, query)) ? passed : failed(`is ${state}`);
  });
}

async function commandCheck(line: string, context: CheckContext): Promise<CheckOutcome> {
  const end = await runShell(line, { ...context, graceMs: commandGraceMs });
  if (end.code === 0) return passed;
  return ranToCompletion(end) ? failed(failureOf(end)) : cannotTell(failureOf(end));
}

/**
 * Passes if the URL responds with a 2xx status. Bypasses any proxy, which might reach a different
 * server than this host does.
 */
async function httpCheck(url: string, signal: AbortSignal): Promise<CheckOutcome> {
  const response = await httpRequest(new URL(url), { signal });
  response.destroy();
  // A redirect counts as a failure, because it doesn't prove that its target works.
  return isSuccess(response) ? passed : failed(`answers ${response.statusCode}`);
}

function tcpCheck(
  { host, port }: { readonly host: string; readonly port: number },
  signal: AbortSignal,
): Promise<CheckOutcome> {
  return new Promise((resolve, reject) => {
    const socket = connect({ host, port });
    const abort = (): void => {
      socket.destroy();
    };
    signal.addEventListener('abort', abort, { once: true });
    socket.once('connect', () => {
      resolve(passed);
      socket.destroy();
    });
    socket.on('error', reject);
    socket.once('close', () => {
      signal.removeEventListener('abort', abort);
      reject(new Error('aborted'));
    });
  });
}

/** Fails the check at the timeout, even if it ignores its abort signal. */
async function withTimeout(
  { timeoutMs, signal }: CheckContext,
  work: (signal: AbortSignal) => Promise<CheckOutcome>,
): Promise<CheckOutcome> {
  if (signal.aborted) return failed('aborted');
  const ending = new AbortController();
  const { promise: over, resolve: finish } = Promise.withResolvers<CheckOutcome>();
  const end = (why: string): void => {
    finish(failed(why));
    ending.abort();
  };
  const cancel = systemClock.after(timeoutMs, () =>
    end(`no answer within ${durationText(timeoutMs)}`),
  );
  const abort = (): void => end('aborted');
  signal.addEventListener('abort', abort, { once: true });
  try {
    return await Promise.race([over, work(ending.signal)]);
  } finally {
    cancel();
    signal.removeEventListener('abort', abort);
  }
}

function checkedUrl(text: string): string {
  const example = 'an HTTP check needs a full URL, such as http://127.0.0.1:8080/health';
  if (!/^https?:\/\/[^/?#]/.test(text.trim())) throw new PolicyError(`"${text}": ${example}`);
  let url: URL;
  try {
    url = new URL(text.trim());
  } catch {
    throw new PolicyError(`"${text}": ${example}`);
  }
  if (url.username !== '' || url.password !== '') {
    throw new PolicyError(
      `the check URL for ${url.host} contains a password, which would appear in status output and logs; use "command:curl ..." instead`,
    );
  }
  return url.href;
}

function checkedAddress(text: string, value: string): Address {
  const address = parseAddress(value);
  if (address !== undefined && address.host.trim() !== '' && address.port > 0) return address;
  throw new PolicyError(
    `"${text}": a TCP check needs a host and a port from 1 to 65535, such as tcp:127.0.0.1:5432 or tcp:[::1]:5432`,
  );
}

/** Returns a function that runs `key:` checks. `{id}` in the key is replaced with the host ID. */
export function storeKeyCheck(client: Client, id: string): KeyCheck {
  return async (key, signal) => {
    const kv = await client.get(key.replaceAll('{id}', id), { signal });
    return documentedResult(kv === undefined ? failed('the key does not exist') : passed);
  };
}
