/**
 * Measures the exporter, `jobs --check` and the console with 5,000 jobs and 10,000 locks in a
 * million keys: `npm run bench:exporter`. Requires Linux.
 */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { Client, op } from '@lockstep/client';
import { freePortRun } from '../support/network/ports.ts';
import { openBrowser } from '../support/processes/browser.ts';
import { Program, temporaryDirectory } from '../support/processes/processes.ts';

const [jobs, locks, keys] = [5_000, 10_000, 1_000_000];
const port = await freePortRun(3);
const [address, peer, metrics] = [0, 1, 2].map((offset) => `127.0.0.1:${port + offset}`);
const member = new Program([
  'serve',
  '--listen',
  address,
  '--peer-listen',
  peer,
  '--data-dir',
  temporaryDirectory(),
]);
const client = new Client({ endpoints: address, callTimeoutMs: 60_000 });
const programs = [member];

async function write(count: number, putsOf: (at: number) => unknown[], batch = 25): Promise<void> {
  for (let from = 0; from < count; from += 10 * batch) {
    const txns = Array.from({ length: 10 }, (_, txn) =>
      Array.from({ length: batch }, (_, at) => putsOf(from + txn * batch + at)).flat(),
    );
    await Promise.all(txns.map((success) => client.txn({ success })));
  }
}

/** A daily cron job with a full history. The last job has failed. */
function jobRecord(at: number) {
  const now = Date.now();
  const end = { endedAt: now, host: 'app-1', ...(at === jobs - 1 && { error: 'no route' }) };
  const results = Array.from({ length: 20 }, (_, run) => [run + 1, now, now, end]);
  const schedule = `${at % 60} ${(new Date().getUTCHours() + 2 + (at % 20)) % 24} * * * UTC`;
  const lastRun = { scheduledAt: now, startedAt: now, ...end };
  const record = {
    number: 20,
    startedAt: now,
    scheduledAt: now,
    schedule,
    lastRun,
    results,
    clusterId: '1',
  };
  return op.put(`jobs/${at}.last-run`, JSON.stringify(record));
}

async function fill(): Promise<void> {
  const { id: lease } = await client.leases.grant({ id: '7', ttl: 3_600 });
  const value = JSON.stringify({ identity: 'app-1', since: Date.now(), inOffice: true });
  const entry = (key: string) => op.put(key, value, { lease });
  await write(keys, (at) => [op.put(`data/${at % 1_000}/${at}`, 'value')], 100);
  await write(jobs, (at) => [
    jobRecord(at),
    entry(`jobs/${at}/7.job-a`),
    entry(`jobs/${at}.candidates/7.job-a`),
  ]);
  await write(locks, (at) => [entry(`customers/${at}/7.mutex-a`)]);
  await write(locks / 10, (at) => [entry(`customers/${at}/7.mutex-b`)]);
}

function cpuMs({ pid }: Program): number {
  const [user, system] = readFileSync(`/proc/${pid}/stat`, 'utf8')
    .split(') ')[1]
    .split(' ')
    .slice(11, 13);
  return 10 * (Number(user) + Number(system));
}

async function measure(what: string, work: () => Promise<unknown>, times = 1): Promise<void> {
  const [start, cpu] = [performance.now(), cpuMs(member)];
  for (let done = 0; done < times; done++) await work();
  const [ms, memberMs] = [performance.now() - start, cpuMs(member) - cpu].map((sum) =>
    Math.round(sum / times),
  );
  console.log(`${what}: ${ms} ms, ${memberMs} ms of the member's CPU`);
}

const scrape = (): Promise<string> =>
  fetch(`http://${metrics}/metrics`).then(
    (response) => response.text(),
    () => '',
  );

const [browser] = await Promise.all([openBrowser(), member.serving]);
try {
  await fill();
  await sleep(10_000);
  await measure('10 s without an exporter', () => sleep(10_000));
  programs.push(new Program(['--endpoints', address, 'exporter', '--listen', metrics]));
  await measure('start of the exporter', async () => {
    while (!(await scrape()).includes('lockstep_exporter_up 1')) await sleep(100);
  });
  const text = await scrape();
  assert.match(text, /^lockstep_job_problem\{name="jobs\/4999",kind="failed"\} 1$/m);
  console.log(`${text.match(/^lockstep_/gm)?.length} series, ${text.length} bytes`);
  await measure('a scrape without changes', scrape, 20);
  await write(jobs / 4, (at) => [jobRecord(at)]);
  await measure('a scrape after a quarter of the jobs ran', scrape);
  await measure('10 s with an idle exporter', () => sleep(10_000));
  await measure('jobs --check', async () => {
    const { code } = await new Program(['--endpoints', address, 'jobs', '--check']).exited;
    assert.equal(code, 5);
  });
  const page = await browser.newPage();
  await measure("the console's first card", async () => {
    await page.goto(`http://${address}/`);
    await page.getByText('Job jobs/4999 has failed').waitFor({ timeout: 300_000 });
  });
  await measure('10 s with an idle console', () => sleep(10_000));
  await page.getByRole('link', { name: 'Locks', exact: true }).click();
  await measure('a search for a lock', async () => {
    await page.getByRole('searchbox').fill('9999');
    await page.locator('.holder', { hasText: 'customers/9999' }).waitFor();
  });
} finally {
  await Promise.all([browser.close(), client.close()]);
  for (const program of programs) program.kill('SIGKILL');
}
