import { invalid } from '../errors/errors.ts';
import { dialBrowser } from '../transport/transport-browser.ts';
import type { Platform } from './platform.ts';

export * from '../tracing/trace-browser.ts';
export { httpGet } from '../transport/transport-browser.ts';

// No-op versions of the Node-only functions. Bundlers remove calls to empty and identity functions.
export function checkParams(): void {}
export function checkLeaseRequest(): void {}
export function callFault(): undefined {}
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

export function withEnvOptions(): never {
  throw invalid('Client.fromEnv() works only in Node');
}

/** Maps each client to its internals; see `platform-node.ts`. */
export const connections: WeakMap<object, unknown> = new WeakMap();

/** For browsers and other runtimes with a built-in WebSocket. */
export const platform: Platform = {
  dial: async () => dialBrowser,
  // After repeated failures, Chromium delays new WebSocket connections by 1 to 5 seconds.
  dialDelayMsMax: 5_000,
};
