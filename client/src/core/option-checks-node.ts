/**
 * Validates client and call options. Browser bundles omit this to stay small, and members reject
 * invalid parameters anyway.
 */

import { isObject } from '../base/is-object.ts';
import type { CallOptions } from '../calls/call.ts';
import type { ConnectionSettings } from '../connection/connection-machine.ts';
import {
  callRules,
  checkedCall,
  checkedOptions,
  checkedValues,
  type OptionRule,
  type OptionRules,
  rule,
} from '../options/option-rules.ts';
import type { WatchOptions } from '../watch/watch.ts';
import type { ClientOptions, CloseOptions } from './client-options.ts';
import type { LeaseRequest } from './leases.ts';

const amount = rule.orText(rule.number('a number, 0 or more', (value) => value >= 0));

const clientRules: OptionRules<ClientOptions> = {
  endpoints: {
    must: 'a string or an array of strings',
    accepts: (value) => [value].flat().every(rule.text.accepts),
  },
  tls: {
    must: 'an object or a function',
    accepts: (value) => rule.object.accepts(value) || rule.function.accepts(value),
    convert: (value) => (value === true ? {} : undefined),
  },
  callTimeoutMs: rule.ms,
  connectTimeoutMs: rule.orText(rule.ms),
  learnEndpoints: rule.flag,
  waitingCallsMax: amount,
  exactlyOnce: rule.flag,
  // Not validated here, because credentials must never appear in an error message.
  auth: true,
  onLoginIgnored: rule.function,
  connection: rule.object,
  dial: rule.function,
  clock: rule.object,
};

const connectionRules: OptionRules<ConnectionSettings> = {
  baseMs: amount,
  capMs: amount,
  stableMs: amount,
  silenceMs: amount,
  leaderlessBeatsMax: amount,
};

export function checkedClientOptions(options: ClientOptions): ClientOptions {
  const checked = checkedOptions('new Client()', options, clientRules);
  if (checked.connection === undefined) return checked;
  const what = 'new Client({ connection })';
  return { ...checked, connection: checkedOptions(what, checked.connection, connectionRules) };
}

const closeRules: OptionRules<CloseOptions> = {
  drainMs: rule.orText(rule.number('a number of milliseconds', (ms) => !Number.isNaN(ms))),
};

export function checkedCloseOptions(options: CloseOptions): CloseOptions {
  return checkedOptions('close()', options, closeRules);
}

/** Returns an error if the call's options are invalid. */
export function callFault(method: string, options: CallOptions): unknown {
  try {
    checkedCall(method, options);
    return undefined;
  } catch (error) {
    return error;
  }
}

const readyRules: OptionRules = { ...callRules, timeoutMs: amount };

export function checkedReadyOptions(options: CallOptions): CallOptions {
  return checkedValues('ready()', options, readyRules);
}

/**
 * Extends a rule to accept `false`, 0 and the empty string, which are all omitted from requests.
 */
function orOmitted({ must, accepts }: OptionRule): OptionRule {
  return {
    must,
    accepts: (value) => accepts(value) || value === false || value === '' || value === 0,
  };
}

const [count, flag] = [orOmitted(rule.wholeFrom(0)), orOmitted(rule.flag)];
const leaseId: OptionRule = {
  must: 'a lease ID string',
  // Check only the type. The member validates the ID itself.
  accepts: (value) => value === null || ['string', 'number'].includes(typeof value),
};
const paramRules: OptionRules = {
  limit: count,
  revision: count,
  minModRevision: count,
  maxModRevision: count,
  minCreateRevision: count,
  maxCreateRevision: count,
  serializable: flag,
  keysOnly: flag,
  countOnly: flag,
  prevKv: flag,
  keys: flag,
  ignoreValue: flag,
  ignoreLease: flag,
  physical: flag,
  advance: flag,
  noPut: flag,
  noDelete: flag,
  queueOnly: flag,
  lease: orOmitted(leaseId),
};

/** Checks the options that become parameters of a request. */
export function checkParams(options: object): void {
  checkedValues('a request', options, paramRules);
}

const watchRules: OptionRules<Omit<WatchOptions, 'prevKv' | 'noPut' | 'noDelete' | 'keysOnly'>> = {
  startRevision: count,
  resume: rule.text,
  initial: rule.flag,
  progressNotify: rule.flag,
  onCompaction: rule.oneOf('error', 'relist'),
  overflow: rule.oneOf('block', 'latest', 'error'),
  signal: rule.signal,
  bufferBytes: amount,
};

export function checkedWatchOptions<Options extends WatchOptions>(options: Options): Options {
  return checkedValues('watch()', options, watchRules);
}

const leaseRules: OptionRules<LeaseRequest> = { ttl: true, id: true };

/** Checks only the option names. The member validates the values. */
export function checkLeaseRequest(request: LeaseRequest): void {
  checkedOptions('leases.grant()', request, leaseRules);
}

/** Calls `onLoginIgnored` if a login failed because authentication is disabled. */
export function reportIgnoredLogin({ onLoginIgnored }: ClientOptions, error: unknown): void {
  const code = isObject(error) && isObject(error.data) ? error.data.code : undefined;
  if (code === 'auth_not_enabled') onLoginIgnored?.();
}
