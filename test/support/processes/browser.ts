/**
 * Debian's Chromium for the end-to-end tests. The headless shell has the same engine without the
 * costly browser UI.
 */
import { existsSync } from 'node:fs';
import {
  type BrowserContext,
  type BrowserContextOptions,
  chromium,
  type Page,
} from 'playwright-core';
import { temporaryDirectory } from './processes.ts';

export const browserPath = '/usr/bin/chromium-headless-shell';

/** The reason to skip tests that need a browser, or false. */
export const noBrowser = existsSync(browserPath)
  ? false
  : `${browserPath} is missing; install Debian's package chromium-headless-shell`;

export function openBrowser(
  flags: readonly string[] = [],
  options: BrowserContextOptions = {},
): Promise<BrowserContext> {
  return chromium.launchPersistentContext(temporaryDirectory(), {
    ...options,
    executablePath: browserPath,
    headless: true,
    chromiumSandbox: false,
    viewport: { width: 1280, height: 800 },
    args: [
      '--disable-gpu',
      '--disable-quic',
      '--no-first-run',
      '--disable-background-networking',
      '--disable-component-update',
      '--disable-sync',
      ...flags,
    ],
  });
}

export interface PageRecord {
  /** Errors and warnings in the console of the page, including uncaught exceptions. */
  readonly complaints: string[];
  /** The URLs of all requests and WebSockets. */
  readonly addresses: string[];
}

/** Records errors and requests of a page; must be called before the page loads. */
export function record(page: Page): PageRecord {
  const complaints: string[] = [];
  const addresses: string[] = [];
  page.on('console', (message) => {
    if (/error|warning/.test(message.type())) complaints.push(message.text());
  });
  page.on('pageerror', (error) => complaints.push(String(error)));
  page.on('request', (request) => addresses.push(request.url()));
  page.on('websocket', (socket) => addresses.push(socket.url()));
  return { complaints, addresses };
}
