import { invalid } from '../errors/errors.ts';
import { dialBrowser } from '../transport/transport-browser.ts';
import type { Platform } from './platform.ts';

export * from '../tracing/trace-browser.ts';
export { httpGet } from '../transport/transport-browser.ts';

// Bundlers remove calls of empty functions, and of those that return their argument.
export function checkParams(): void {}
export function checkLeaseRequest(): void {}
export function callFault(): undefined {}
export function trackAwaitedTxn(): undefined {}
export function reportAwaitedTxns(): void {}
export function lookUpDomain(): void {}
export function reportIgnoredLogin(): void {}

function unchecked<Options>(options: Options): Options {
  return options;
}

export {
  unchecked as backgroundClock,
  unchecked as checkedClientOptions,
  unchecked as checkedCloseOptions,
  unchecked as checkedReadyOptions,
  unchecked as checkedWatchOptions,
};

export function inBackground<Result>(work: () => Result): Result {
  return work();
}

export function processName(): string {
  return globalThis.location?.host ? `a page on ${globalThis.location.host}` : 'a worker';
}

export function checkDomain(endpoint: string): void {
  throw invalid(`"${endpoint}" works only in Node; list the members instead`);
}

export function withVariables(): never {
  throw invalid('Client.fromEnv() works only in Node');
}

/** See `platform-node.ts`. */
export const connections: WeakMap<object, unknown> = new WeakMap();

/** For browsers and other runtimes with a built-in WebSocket. */
export const platform: Platform = {
  dial: async () => dialBrowser,
  // Chromium waits 1 to 5 seconds.
  dialDelayMsMax: 5_000,
};
