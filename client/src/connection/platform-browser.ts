import { invalid } from '../errors.ts';
import type { Platform } from './platform.ts';
import { dialBrowser } from './transport-browser.ts';

export { httpGet } from './http-get-browser.ts';
export * from './trace-browser.ts';

// Bundlers remove calls of empty functions, and the names of the options with them.
export function checkOptionNames(): void {}
export function checkTtl(): void {}
export function reportIgnoredLogin(): void {}

export function checkDomain(endpoint: string): void {
  throw invalid(`"${endpoint}" works only in Node; list the members instead`);
}

/** See `platform-node.ts`. */
export const connections: WeakMap<object, unknown> = new WeakMap();

/** For browsers and other runtimes with a built-in WebSocket. */
export const platform: Platform = {
  dial: async () => dialBrowser,
  keepAliveWorker: undefined,
};
