// A walk through the product that needs only Node. Each step gets a project with a running member.
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { mkdirSync, readdirSync } from 'node:fs';
import { createServer } from 'node:net';
import { until } from './project.js';

const isWindows = process.platform === 'win32';

export const steps = {
  async 'keys and watches'(project) {
    await project.cli('put', 'config/color', 'red');
    const watch = project.startCli('watch', 'config/', '--prefix', '--rev', '1');
    await watch.said(/red/);
    await project.cli('put', 'config/color', 'blü€');
    await watch.said(/blü€/);
    await watch.kill();
    assert.equal(await project.cli('get', 'config/', '--prefix'), 'config/color\nblü€');
    assert.ok((await project.cli('status', '--output', 'table')).includes(project.address));
  },

  async 'a second member gets neither the data directory nor the port'(project) {
    const serve = (dataDir, address) =>
      project.rejected('serve', '--data-dir', dataDir, '--listen', address);
    assert.match(await serve(project.dataDir, '127.0.0.1:0'), /in use/);
    assert.match(await serve('other data', project.address), /in use/);
  },

  async 'a command under a lock'(project) {
    const words = ['lock', 'report', '--once-within', '10m', '--', process.execPath, '-p', '42'];
    if (isWindows) assert.match(await project.rejected(...words), /Windows/);
    else assert.equal(await project.cli(...words), '42');
  },

  async "a killed holder's lock is released long before its TTL"(project) {
    const holders = [project.startCli('lock', 'cli', '--ttl', '600'), project.start('holder.mjs')];
    await Promise.all([holders[0].said(/^cli\//), holders[1].said(/held/)]);
    for (const holder of holders) await holder.kill();
    for (const prefix of ['cli/', 'library/']) {
      const isFree = async () => (await project.cli('get', prefix, '--prefix')) === '';
      await until(`the lock in ${prefix} is free`, isFree);
    }
  },

  async 'leader election'(project) {
    const first = project.start('candidate.mjs');
    await first.said(/elected/);
    const second = project.start('candidate.mjs');
    const candidates = () => project.cli('get', 'billing/', '--prefix', '--keys-only');
    await until('both campaign', async () => (await candidates()).match(/billing/g).length === 2);
    assert.equal(second.stdout, '');
    first.child.send('press Ctrl-C');
    await second.said(/elected/);
    assert.equal(await first.ended, isWindows ? 130 : 'SIGINT');
    await second.kill();
  },

  async 'a job that blocks for three TTLs keeps its lease'(project) {
    assert.equal(await project.run('blocked-job.mjs'), 'still held');
  },

  async 'settings from a Windows file, with a cache file, a history and a schema'(project) {
    const text = '\ufeff{"db": {"host": "db-1"}, "limit": 100}\r\n';
    project.write('app.json', text);
    await project.cli('import', 'app.json', 'app/', '--yes');
    assert.equal(await project.run('settings.mjs'), '100 5');
    assert.match(await project.cli('history', 'app/limit'), /100/);
    project.write('schema.json', JSON.stringify({ properties: { limit: { type: 'integer' } } }));
    await project.cli('schema', 'set', 'app/', 'schema.json');
    assert.match(await project.rejected('put', 'app/limit', '8o'), /app\/limit/);
    const exported = JSON.parse(await project.cli('export', 'app/'));
    assert.deepEqual(exported, { db: { host: 'db-1' }, limit: 5 });
  },

  async 'acknowledged writes survive three kills under load'(project) {
    for (let round = 0; round < 3; round++) {
      const writer = project.start('writer.mjs', `round-${round}/`);
      await until('300 writes are acknowledged', () => writer.stdout.split('\n').length > 300);
      await project.member.kill();
      await writer.kill();
      await project.serve();
      const stored = await project.cli('get', `round-${round}/`, '--prefix', '--keys-only');
      const keys = new Set(stored.split('\n'));
      const acknowledged = writer.stdout.split('\n').slice(0, -1);
      assert.deepEqual(
        acknowledged.filter((key) => !keys.has(key)),
        [],
      );
    }
  },

  async 'backup and restore'(project) {
    await project.cli('snapshot', 'save', 'backup.snap');
    await project.cli('snapshot', 'save', 'backup.snap', '--force');
    await project.cli('snapshot', 'status', 'backup.snap');
    mkdirSync(project.path('backups'));
    await project.cli('snapshot', 'schedule', 'backups', '--once', '--keep', '1');
    assert.equal(readdirSync(project.path('backups')).length, 1);
    await project.member.kill();
    await project.cli('snapshot', 'restore', 'backup.snap', '--data-dir', 'restored');
    await project.serve('restored');
    assert.equal(await project.cli('get', 'config/color', '--print-value-only'), 'blü€');
  },

  async 'a local cluster survives the commands that it suggests'(project) {
    const port = await freePortRun(6);
    const dev = project.startCli('dev', '--base-port', String(port), '--data-dir', 'dev');
    await dev.said(/The cluster is up[\s\S]*\n {2}(kill|taskkill) .*\n/);
    const [, steps] = dev.stdout.split('In another shell:');
    const commands = steps.match(/(?<=^ {2}).*/gm);
    assert.match(project.shell(commands.join(' && ')), /^OK$/m);
    await dev.said(/exited/);
    const addresses = [0, 2, 4].map((offset) => `127.0.0.1:${port + offset}`);
    const value = await project.cli('get', 'hello', '--endpoints', addresses.join());
    assert.equal(value, 'hello\nworld');
    await dev.kill();
    for (const address of addresses) {
      const isGone = () => fetch(`http://${address}/health`).then(() => false, Boolean);
      await until(`the member at ${address} has stopped`, isGone);
    }
  },

  async 'a test cluster'(project) {
    assert.equal(await project.run('test-cluster.mjs'), 'after the failover');
  },
};

/** Returns the first of several consecutive free ports, below those of outgoing connections. */
async function freePortRun(count) {
  for (;;) {
    const first = 10_000 + Math.floor(Math.random() * 2_000);
    const servers = Array.from({ length: count }, (_, at) =>
      createServer().listen(first + at, '127.0.0.1'),
    );
    const results = await Promise.allSettled(servers.map((server) => once(server, 'listening')));
    await Promise.all(servers.map((server) => new Promise((resolve) => server.close(resolve))));
    if (results.every(({ status }) => status === 'fulfilled')) return first;
  }
}
