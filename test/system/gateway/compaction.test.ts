import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Client } from '@lockstep/client';
import { noEtcd } from '../../support/etcd/etcd-process.ts';
import { startGateways, startLockstepGateways } from '../../support/gateways/gateways.ts';
import { http } from '../../support/processes/processes.ts';

for (const { upstream, start, skip, method } of [
  { upstream: 'etcd has compacted', start: startGateways, skip: noEtcd, method: 'kv.compact' },
  { upstream: 'a member has erased', start: startLockstepGateways, method: 'maintenance.erase' },
]) {
  test(`a gateway replays no value that ${upstream}`, { skip }, async (t) => {
    const { endpoints } = await start(t, { members: 1, gateways: 1 });
    await using client = new Client({ endpoints });
    const watchFrom = (startRevision: number) =>
      client.watch({ key: 'pw', prevKv: true, startRevision });
    const running = watchFrom(0);
    await running.ready();
    const events = running[Symbol.asyncIterator]();
    const put = async (value: string): Promise<number> => {
      await client.put('pw', value);
      return (await events.next()).value.revision;
    };
    const [old, revision] = [await put('secret'), await put('new')];
    const body = JSON.stringify(method === 'kv.compact' ? { revision } : { key: 'pw' });
    assert.equal((await http(endpoints[0], `/v1/${method}`, { method: 'POST', body })).status, 200);

    await assert.rejects(watchFrom(old).ready(), { code: 'compacted' });
    const { value: event } = await watchFrom(revision)[Symbol.asyncIterator]().next();
    assert.deepEqual([event.kv.value, event.prevKv], ['new', undefined]);
    assert.ok((await put('later')) > revision);
  });
}
