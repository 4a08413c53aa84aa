/** Measures the console with 20,000 keys in Chromium: `npm run bench:console`. */
import { Client, op } from '@lockstep/client';
import type { Page } from 'playwright-core';
import { freePortRun } from '../support/network/ports.ts';
import { openBrowser } from '../support/processes/browser.ts';
import { Program, temporaryDirectory } from '../support/processes/processes.ts';

const keyCount = 20_000;
const loads = 5;
const words = 'checkout pool';
const services = ['billing', 'checkout', 'search', 'accounts', 'mail'];
const settings = ['pool', 'port', 'timeout', 'limits'];

async function fill(client: Client): Promise<void> {
  const put = (at: number) =>
    op.put(
      `config/region-${at % 7}/${services[at % 5]}-${at % 101}/${settings[at % 4]}-${at}`,
      JSON.stringify({ enabled: at % 2 === 0, rollout: at % 100, owners: [`team-${at % 30}`] }),
    );
  for (let from = 0; from < keyCount; from += 100) {
    await client.txn({ success: Array.from({ length: 100 }, (_, at) => put(from + at)) });
  }
}

/**
 * Notes in the page when the first row is drawn, when all keys are read, and how long each letter
 * takes to be painted.
 */
const observer = `
  window.times = { letters: [] };
  const { promise, resolve } = Promise.withResolvers();
  window.allRead = promise;
  new MutationObserver(() => {
    if (document.querySelector('.canvas .row')) times.firstRow ??= performance.now();
    if (document.getElementById('key-count')?.textContent === '20,000 keys') resolve(times.all ??= performance.now());
  }).observe(document, { subtree: true, childList: true, characterData: true });
  addEventListener('keydown', ({ timeStamp }) => {
    requestAnimationFrame(() => setTimeout(() => times.letters.push(performance.now() - timeStamp)));
  });`;

interface Times {
  readonly firstRow: number;
  readonly all: number;
  readonly letters: readonly number[];
  readonly bytes: number;
  /** The CPU time of the page's thread, which depends less on the load of the machine. */
  readonly loadCpu: number;
  readonly letterCpu: number;
}

async function measure(page: Page, origin: string): Promise<Times> {
  await page.addInitScript(observer);
  const session = await page.context().newCDPSession(page);
  await session.send('Network.clearBrowserCache');
  await session.send('Performance.enable', { timeDomain: 'threadTicks' });
  const cpuMs = async (): Promise<number> => {
    const { metrics } = await session.send('Performance.getMetrics');
    return 1000 * (metrics.find(({ name }) => name === 'TaskDuration')?.value ?? Number.NaN);
  };
  await page.goto(`${origin}/#keys`);
  await page.evaluate('allRead');
  const loadCpu = await cpuMs();
  await page.keyboard.press('/');
  await page.evaluate(
    'new Promise((resolve) => setTimeout(resolve, 1000)).then(() => times.letters = [])',
  );
  const beforeTyping = await cpuMs();
  await page.keyboard.type(words, { delay: 150 });
  await page.evaluate('new Promise((resolve) => requestAnimationFrame(() => setTimeout(resolve)))');
  const letterCpu = ((await cpuMs()) - beforeTyping) / words.length;
  const times: Times = await page.evaluate(
    '({ ...times, bytes: performance.getEntries().reduce((sum, one) => sum + (one.encodedBodySize ?? 0), 0) })',
  );
  return { ...times, loadCpu, letterCpu };
}

function summary(values: readonly number[]): string {
  const sorted = values.map(Math.round).sort((a, b) => a - b);
  return `median ${sorted[sorted.length >> 1]} ms, slowest ${sorted.at(-1)} ms`;
}

const port = await freePortRun(2);
const origin = `http://127.0.0.1:${port}`;
const addresses = ['--listen', `127.0.0.1:${port}`, '--peer-listen', `127.0.0.1:${port + 1}`];
const member = new Program(['serve', ...addresses, '--data-dir', temporaryDirectory()]);
const client = new Client({ endpoints: origin });
const [browser] = await Promise.all([openBrowser(), member.serving]);
try {
  await fill(client);
  const all: Times[] = [];
  for (let load = 0; load < loads; load++) {
    const page = await browser.newPage();
    all.push(await measure(page, origin));
    await page.close();
  }
  console.log(`first load: ${all[0]?.bytes} bytes`);
  console.log(`first rows: ${summary(all.map(({ firstRow }) => firstRow))}`);
  console.log(`all ${keyCount} keys and values: ${summary(all.map((one) => one.all))}`);
  console.log(`each letter of "${words}": ${summary(all.flatMap(({ letters }) => letters))}`);
  console.log(`CPU time of the page for the load: ${summary(all.map(({ loadCpu }) => loadCpu))}`);
  console.log(`CPU time of the page per letter: ${summary(all.map(({ letterCpu }) => letterCpu))}`);
} finally {
  await Promise.all([browser.close(), client.close()]);
  member.kill('SIGKILL');
}
