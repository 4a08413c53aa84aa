/** A member and a browser for the tests of the console. */

import assert from 'node:assert/strict';
import { readFile } from 'node:fs/promises';
import { after, before, type TestContext } from 'node:test';
import { Client } from '@lockstep/client';
import type { BrowserContext, Locator, Page } from 'playwright-core';
import { freePortRun } from '../../support/network/ports.ts';
import { openBrowser, record } from '../../support/processes/browser.ts';
import { temporaryDirectory, until } from '../../support/processes/processes.ts';
import { Server } from '../../support/processes/server.ts';

export interface PageOptions {
  /** The errors that the page may log. */
  readonly complaints?: readonly RegExp[];
  /**
   * The members that the page may use; it is loaded from the first. By default the member of the
   * suite.
   */
  readonly addresses?: readonly string[];
  /** The path of the page behind a proxy. */
  readonly path?: string;
}

/**
 * Starts a member and a browser before the tests of the enclosing suite, and ends them after it.
 */
export class ConsoleSuite {
  /**
   * Hooks of one suite can run side by side, so a hook that needs the member must wait for this.
   */
  started: Promise<void> | undefined;
  client!: Client;
  #browser!: BrowserContext;
  #member!: Server;

  constructor(flags: readonly string[] = []) {
    before(() => {
      this.started = this.#start(flags);
      return this.started;
    });
    after(async () => {
      await this.#browser?.close();
      await this.client?.close();
      await this.kill();
    });
  }

  get address(): string {
    return this.#member.address;
  }

  async #start(flags: readonly string[]): Promise<void> {
    const port = await freePortRun(2);
    const address = `127.0.0.1:${port}`;
    const addresses = ['--listen', address, '--peer-listen', `127.0.0.1:${port + 1}`];
    this.#member = new Server({
      name: 'the member',
      address,
      args: ['serve', ...addresses, ...flags, '--data-dir', temporaryDirectory()],
      variables: { LOCKSTEP_WAL_SEGMENT_BYTES: '1048576' },
    });
    [this.#browser] = await Promise.all([openBrowser(), this.serve()]);
    this.#browser.setDefaultTimeout(20_000);
    this.client = new Client({ endpoints: this.address });
    // A write in a new cluster's first 100 ms has no timestamp.
    await until('the cluster version has risen', async () =>
      this.#member.program.stdout.includes('cluster_version_raised'),
    );
  }

  serve(): Promise<void> {
    return this.#member.run();
  }

  async kill(): Promise<void> {
    await this.#member?.kill();
  }

  async put(values: Readonly<Record<string, string>>): Promise<void> {
    await Promise.all(Object.entries(values).map(([key, value]) => this.client.put(key, value)));
  }

  /** Returns the values below a prefix, by the rest of their keys. */
  async values(prefix: string): Promise<Record<string, string>> {
    const { kvs } = await this.client.range({ prefix });
    return Object.fromEntries(kvs.map(({ key, value }) => [key.slice(prefix.length), value]));
  }

  /** Opens an empty page, whose requests and errors are not checked. */
  async newPage(t: TestContext): Promise<Page> {
    const page = await this.#browser.newPage();
    t.after(() => page.close());
    return page;
  }

  /**
   * Opens the page at a fragment. Fails the test if the page logs an error or sends a request to
   * another host.
   */
  async open(t: TestContext, fragment: string, options: PageOptions = {}): Promise<Page> {
    const { complaints = [], addresses = [this.address], path = '/' } = options;
    const page = await this.#browser.newPage();
    const seen = record(page);
    t.after(async () => {
      await page.close();
      assert.deepEqual(
        seen.complaints.filter((one) => !complaints.some((ok) => ok.test(one))),
        [],
      );
      assert.ok(
        seen.addresses.includes(`ws://${addresses[0]}${path}v1/ws`),
        'the page uses the WebSocket',
      );
      assert.deepEqual(
        seen.addresses.filter((url) => !addresses.includes(new URL(url).host)),
        [],
      );
    });
    await page.goto(`http://${addresses[0]}${path}#${fragment}`);
    await page.getByText('Connected', { exact: true }).waitFor();
    await page.getByText('Loading…').first().waitFor({ state: 'detached' });
    return page;
  }
}

export function button(within: Page | Locator, name: string): Locator {
  return within.getByRole('button', { name, exact: true });
}

/** Returns the link of a key or folder in the table. */
export function row(page: Page, name: string): Locator {
  return page.getByRole('grid', { name: 'Keys' }).getByRole('link', { name, exact: true });
}

/** Returns the content of the editor in a field, once it has replaced the text area. */
export function editor(page: Page, id = 'draft'): Locator {
  return page.locator(`#${id} .cm-content`);
}

/**
 * Replaces the text of an editor with the keyboard. `fill` selects only the lines that the editor
 * has drawn, and a timer of the editor can undo that selection.
 */
export async function replaceText(page: Page, text: string, id = 'draft'): Promise<void> {
  await editor(page, id).press('Control+A');
  await page.keyboard.insertText(text);
}

export async function textIn(page: Page, id = 'draft'): Promise<string> {
  await editor(page, id).waitFor();
  return (await editor(page, id).locator('.cm-line').allTextContents()).join('\n');
}

export async function inFolderMenu(page: Page, name: string): Promise<void> {
  await page.locator('.menu summary').click();
  await button(page, name).click();
}

/** Confirms the open dialog, and waits until it has closed. */
export async function confirm(page: Page, command: string, reason?: string): Promise<void> {
  const dialog = page.getByRole('dialog');
  if (reason !== undefined) await dialog.getByLabel('Reason').fill(reason);
  await button(dialog, command).click();
  await dialog.waitFor({ state: 'detached' });
}

/** Imports JSON into the open folder. */
export async function importText(page: Page, json: string): Promise<void> {
  await button(page, 'Import').click();
  await page.getByLabel('File contents').fill(json);
  await confirm(page, 'Import');
}

/**
 * Delays the page's calls of a method until the returned function is called.
 * @param timesOut false to keep their timeouts from firing on a slow machine.
 */
export async function delayCalls(
  page: Page,
  method: string,
  timesOut: boolean,
): Promise<() => Promise<void>> {
  const release = await page.evaluateHandle(
    ([method, timesOut]) => {
      const { send } = WebSocket.prototype;
      const held: (() => void)[] = [];
      WebSocket.prototype.send = function (data) {
        if (String(data).includes(`"${method}"`)) held.push(() => send.call(this, data));
        else send.call(this, data);
      };
      const { setTimeout } = window;
      if (!timesOut) window.setTimeout = (run, ms) => (ms > 1_000 ? 0 : setTimeout(run, ms));
      return () => {
        WebSocket.prototype.send = send;
        window.setTimeout = setTimeout;
        for (const sendOne of held) sendOne();
      };
    },
    [method, timesOut] as const,
  );
  return () => release.evaluate((run) => run());
}

/** Selects Download in the Export dialog, and returns the file's text. */
export async function downloaded(page: Page): Promise<string> {
  const [download] = await Promise.all([
    page.waitForEvent('download'),
    button(page, 'Download').click(),
  ]);
  return readFile(await download.path(), 'utf8');
}

export async function logIn(page: Page, name: string, password: string): Promise<void> {
  await page.getByLabel('User').fill(name);
  await page.getByLabel('Password').fill(password);
  await page.keyboard.press('Enter');
}

export function keyPanel(page: Page): Locator {
  return page.getByRole('region', { name: 'Key', exact: true });
}

/** Waits until the elements have these texts, in which any white space counts as one space. */
export async function shows(
  elements: Locator,
  expected: readonly (string | RegExp)[],
): Promise<void> {
  const fits = (text: string, at: number): boolean => {
    const wanted = expected[at];
    return wanted instanceof RegExp ? wanted.test(text) : wanted === text;
  };
  const deadline = performance.now() + 20_000;
  for (;;) {
    const texts = (await elements.allInnerTexts()).map((text) => text.replace(/\s+/g, ' ').trim());
    if (texts.length === expected.length && texts.every(fits)) return;
    if (performance.now() > deadline) assert.deepEqual(texts, expected);
    await elements.page().evaluate(() => new Promise(requestAnimationFrame));
  }
}
