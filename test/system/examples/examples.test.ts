import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { noRedis, RedisProcess } from '../../../recipes/redis/test/support/redis-process.ts';
import { startCluster } from '../../support/processes/real-cluster.ts';

const folder = fileURLToPath(new URL('../../../examples', import.meta.url));
const run = promisify(execFile);

const printed: Readonly<Record<string, string>> = {
  '01-put-and-get.js': `greeting = hello version 1
not written: the key has changed since it was read
greeting = good morning, world version 3
deleted 1
`,
  '02-transaction.js': `30: done
90: insufficient funds
alice has 60
bob has 60
`,
  '03-lease-and-session.js': `registered: 10.0.0.1:8080
valid for more than 3 s: true
session ended, reason: close
registered: 0
`,
  '04-live-config.js': `imported: { db: { host: 'db-1', port: 5432 }, payments: false }
changed: { host: 'db-2', port: 5432 } up to date
after a typo: { host: 'db-2', port: 5432 } invalid
after undoing it: { host: 'db-2', port: 5432 } up to date
`,
  '06-mutex.js': `report: written by host-1
held by host-1, with a waiter at position 1
the next token is larger: true
rejected: the lock was lost: its key was deleted, so nothing was written
report is unchanged: written by host-1
release() after losing the lock: false
`,
  '07-killed-holder.js': `worker one holds the lock
worker two is waiting
worker two got the lock once the lease expired: true
its token is larger: true
`,
  '08-election-failover.js': `host-1 is the leader
host-2 is the leader
the second token is larger: true
`,
  '09-semaphore.js': `two holders, two waiters: 2 of 2 in use, 2 waiting
the third permit was granted: 3 of 3 in use, 1 waiting
over the new limit: 3 of 2 in use, 1 waiting
the heavy permit was granted: 2 of 2 in use, 0 waiting
declaring a different limit (9) is rejected
`,
  '10-redis-fenced-write.js': `written by the first worker
written by the second worker
rejected because its token is stale: true
still written by the second worker
replies 1,42
`,
  '11-redis-mirror.js': `cfg:color = blue
-- two keys change in one transaction
cfg:color = green
cfg:size = large
-- while no mirror is running
cfg:color = green
cfg:size = large
-- after a new mirror starts
cfg:size = large
Redis is at the latest revision: true
`,
  '13-rolling-reboot.js': `all hosts are waiting
host-1 is drained
host-1 is rebooting from version 1.1
host-1 is back in rotation on version 1.2
host-2 is drained
host-2 is rebooting from version 1.1
host-2 is back in rotation on version 1.2
host-3 is drained
host-3 is rebooting from version 1.1
host-3 is back in rotation on version 1.2
3 slots granted, 3 done, 0 failed
`,
  '15-lock-metrics.js': `2 waits, the longest took at least 0.5 s: true
1 { kind: 'mutex', name: 'nightly', outcome: 'timeout' }
`,
  '16-task-traces.js': `the database is down { job: 'invoices', run: 1, attempt: 1, willRetry: true }
job { name: 'invoices', run: 1, attempt: 1, outcome: 'failed' }
mutex > query {}
job > mutex { name: 'ledger', outcome: 'succeeded' }
job { name: 'invoices', run: 1, attempt: 2, outcome: 'succeeded' }
`,
};

test('every example prints its expected output in plain Node with the built packages', async (t) => {
  const cluster = await startCluster(t, 1);
  const names = readdirSync(folder).filter((name) => name.endsWith('.js'));
  assert.deepEqual(names, Object.keys(printed));
  for (const name of names) await check(name, cluster, {});
});

test('the examples with Redis print their expected output with a real server', {
  skip: noRedis,
}, async (t) => {
  const server = new RedisProcess();
  t.after(() => server.kill());
  const [cluster] = await Promise.all([startCluster(t, 1), server.run()]);
  const names = Object.keys(printed).filter((name) => /redis/.test(name));
  assert.equal(names.length, 2);
  for (const name of names) await check(name, cluster, { REDIS_URL: server.address });
  const redis = server.connect();
  t.after(() => redis.disconnect());
  assert.deepEqual(await redis.keys('*'), [], 'the examples leave no key in Redis');
  assert.match(
    await redis.info('commandstats'),
    /cmdstat_eval:.*cmdstat_exec:|cmdstat_exec:.*cmdstat_eval:/s,
  );
});

const warned: Readonly<Record<string, RegExp>> = {
  '04-live-config.js': /^\(node:\d+\) \[LOCKSTEP_INVALID_DOCUMENT\] .*\n(\(Use .*\n)?$/,
};

async function check(
  name: string,
  { endpoints }: { readonly endpoints: readonly string[] },
  variables: Readonly<Record<string, string>>,
): Promise<void> {
  const env = { ...process.env, LOCKSTEP_ENDPOINTS: endpoints.join(), ...variables };
  const { stdout, stderr } = await run(process.execPath, [join(folder, name)], { env });
  assert.equal(stdout, printed[name], name);
  assert.match(stderr, warned[name] ?? /^$/, name);
}

test('every example has at most 60 lines and is listed in the README', () => {
  const list = readFileSync(join(folder, 'README.md'), 'utf8');
  for (const entry of readdirSync(folder, { recursive: true, withFileTypes: true })) {
    const isSource = entry.isFile() && /\.(js|html)$/.test(entry.name);
    const file = join(entry.parentPath, entry.name);
    if (!isSource || /node_modules|fleet-demo\/dist/.test(file)) continue;
    const lines = readFileSync(file, 'utf8').split('\n').length;
    assert.ok(lines <= 60, `${file} has ${lines} lines`);
  }
  for (const name of readdirSync(folder)) {
    if (/^\d\d-/.test(name)) assert.ok(list.includes(`[${name}](`), name);
  }
});
