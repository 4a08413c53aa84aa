import assert from 'node:assert/strict';
import { mkdtempSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe, type TestContext, test } from 'node:test';
import { Client, Maintenance, Members } from '@lockstep/client';
import { restoreBackup } from '../../../server/src/backup/restore.ts';
import { emptyMembership } from '../../../server/src/core/raft/membership.ts';
import { Machine } from '../../../server/src/core/state-machine.ts';
import { EtcdSnapshotWriter } from '../../../server/src/etcd/file/snapshot-writer.ts';
import { type RunningMember, type Settings, startMember } from '../../../server/src/main.ts';
import { freePorts } from '../../support/network/ports.ts';
import { until } from '../../support/processes/processes.ts';

class Host {
  readonly name: string;
  readonly dataDir: string;
  address: string;
  settings: Settings = {};
  running: RunningMember | undefined;

  constructor(name: string, directory: string, port: number) {
    this.name = name;
    this.dataDir = join(directory, name);
    this.address = `127.0.0.1:${port}`;
  }

  async start(): Promise<RunningMember> {
    const { name, dataDir, address: peerListen, settings } = this;
    const listen = '127.0.0.1:0';
    const own = { name, dataDir, listen, peerListen, walSegmentBytes: 1024 * 1024 };
    this.running = await startMember({ ...own, ...settings });
    return this.running;
  }

  async ask<Result>(use: (client: Client) => Promise<Result>): Promise<Result> {
    await using client = new Client({
      endpoints: this.running?.clientAddress,
      learnEndpoints: false,
    });
    return await use(client);
  }

  clusterId(): Promise<string> {
    return this.ask(async (client) => (await new Maintenance(client).status()).header.clusterId);
  }

  /** In its first moments, a new cluster follows the rules of the lowest cluster version. */
  async versionHasRisen(): Promise<void> {
    await until('the cluster version has risen', () =>
      this.ask(async (client) => (await new Maintenance(client).status()).clusterVersion > 1),
    );
  }

  async save(): Promise<string> {
    const file = `${this.dataDir}.snap`;
    await this.ask(async (client) => writeFile(file, await new Maintenance(client).snapshot()));
    return file;
  }

  async restoreAndServe(file: string): Promise<void> {
    const { name, dataDir, address } = this;
    const cluster = { initialCluster: [{ name, address }], initialClusterToken: 'lockstep' };
    await restoreBackup({ file, name, dataDir, inPlace: true, ...cluster });
    await serve(this);
  }

  /** Repeats the change until the cluster accepts it. */
  async change(request: (members: Members) => Promise<unknown>): Promise<void> {
    await until('the change is accepted', () => this.ask((client) => request(new Members(client))));
  }

  add({ address: peerAddress }: Host): Promise<void> {
    return this.change((members) => members.add({ peerAddress }));
  }
}

async function serve(...hosts: Host[]): Promise<void> {
  await Promise.all(hosts.map(async (host) => (await host.start()).ready));
  for (const host of hosts) await host.ask((client) => client.put('key', 'value'));
}

async function stop(...hosts: Host[]): Promise<void> {
  for (const { running } of hosts) await running?.close();
}

function listEachOther(...hosts: Host[]): void {
  const initialCluster = hosts.map(({ name, address }) => `${name}=${address}`).join();
  for (const host of hosts) host.settings = { initialCluster };
}

async function hostsOf(t: TestContext): Promise<Host[]> {
  const directory = mkdtempSync(join(tmpdir(), 'lockstep-returning-'));
  const hosts = (await freePorts(4)).map((port, at) => new Host('abcd'[at], directory, port));
  t.after(async () => {
    await stop(...hosts);
    rmSync(directory, { recursive: true, force: true });
  });
  return hosts;
}

async function idOf(members: Members, { name }: Host): Promise<string> {
  return (await members.list()).find((member) => member.name === name)?.memberId ?? '';
}

/** Returns the hosts, and the backup of a cluster of the first two, which is stopped. */
async function stoppedPair(t: TestContext): Promise<[string, ...Host[]]> {
  const [a, b, ...spare] = await hostsOf(t);
  listEachOther(a, b);
  await serve(a, b);
  const file = await a.save();
  await stop(a, b);
  return [file, a, b, ...spare];
}

// One test at a time: all members share this process, and a starting member waits only two seconds
// for the others.
describe('a member that starts with its old files', () => {
  test('stops if its fellow was restored from the backup of another cluster', async (t) => {
    const [, a, b, c] = await stoppedPair(t);
    await serve(c);
    await a.restoreAndServe(await c.save());
    await assert.rejects(b.start(), /a cluster that has been replaced/);
  });

  test('stops if its fellow was restored from a snapshot that names no cluster, as those of etcd', async (t) => {
    const [file, a, b] = await stoppedPair(t);
    const position = { index: 9, term: 2, membership: emptyMembership };
    const writer = new EtcdSnapshotWriter({
      tables: new Machine().tables(),
      position,
      clusterId: '',
      memberId: '',
    });
    writeFileSync(file, Buffer.concat([...writer.parts()].filter((part) => part !== undefined)));
    await a.restoreAndServe(file);
    await assert.rejects(b.start(), /a cluster that has been replaced/);
  });

  for (const hasList of [true, false]) {
    test(`joins a later restore on another host, ${hasList ? 'with' : 'without'} a list of members`, async (t) => {
      const [file, a, b] = await stoppedPair(t);
      if (!hasList) a.settings = {};
      await a.restoreAndServe(file);
      await stop(a);
      await b.restoreAndServe(file);
      if (hasList) await assert.rejects(a.start(), /a cluster that has been replaced/);
      await b.add(a);
      await a.start();
      assert.equal(await a.clusterId(), await b.clusterId());
    });
  }

  test('keeps its data if an unrelated cluster has added its address', async (t) => {
    const [file, a, , c] = await stoppedPair(t);
    await Promise.all([a.restoreAndServe(file), serve(c)]);
    const before = await a.clusterId();
    await stop(a);
    await c.add(a);
    await a.start();
    assert.equal(await a.clusterId(), before);
  });

  test('joins after all addresses have changed', async (t) => {
    const [file, a, b, c, d] = await stoppedPair(t);
    [a.address, b.address] = [c.address, d.address];
    listEachOther(a, b);
    await a.restoreAndServe(file);
    await a.add(b);
    await b.start();
    assert.equal(await b.clusterId(), await a.clusterId());
  });

  for (const damaged of ['snapshot-', 'identity']) {
    test(`joins after a replacement without a list of members, if ${damaged}* is damaged`, async (t) => {
      const [a, b, c] = await hostsOf(t);
      listEachOther(a, b, c);
      await serve(a, b, c);
      await b.versionHasRisen();
      await stop(a);
      a.settings = {};
      for (const name of readdirSync(a.dataDir)) {
        if (name.startsWith(damaged)) writeFileSync(join(a.dataDir, name), 'damaged');
      }
      await b.change(async (members) => members.replace(await idOf(members, a), a.address));
      await serve(a);
      assert.equal(await a.clusterId(), await b.clusterId());
    });
  }

  test('joins after it was removed and added again', async (t) => {
    const [a, b] = await hostsOf(t);
    listEachOther(a, b);
    await serve(a, b);
    await a.versionHasRisen();
    await a.change(async (members) => members.remove(await idOf(members, b)));
    assert.match(String(await b.running?.failed), /was removed/);
    await a.add(b);
    await serve(b);
    assert.equal(await b.clusterId(), await a.clusterId());
  });

  test('stays down after its removal while its former peers are stopped', async (t) => {
    const [a, b] = await hostsOf(t);
    listEachOther(a, b);
    await serve(a, b);
    await a.versionHasRisen();
    await a.change(async (members) => members.remove(await idOf(members, b)));
    await b.running?.failed;
    const file = await a.save();
    await stop(a);
    await Promise.all([
      assert.rejects(b.start(), /was removed from the cluster/),
      a.restoreAndServe(file),
    ]);
  });
});
