import assert from 'node:assert/strict';
import { refuses, throughEveryApi } from '../support/every-api.ts';

throughEveryApi((scenario) => {
  scenario('[W-70] a lease has the requested id and the granted TTL', async (api) => {
    const { call } = api;
    for (const id of ['9223372036854775807', '-9223372036854775808', '-1']) {
      assert.equal((await call('lease.grant', { id, ttl: 30 })).id, id);
    }
    const chosen = await call('lease.grant', { ttl: 0 });
    assert.equal(chosen.ttl, 2, 'the floor');
    assert.match(chosen.id, /^[1-9]\d*$/);
    await refuses(api, 'lease.grant', { id: '-1', ttl: 5 }, [
      'lease_exists',
      'etcdserver: lease already exists',
    ]);
    await refuses(api, 'lease.grant', { ttl: 9_000_000_001 }, [
      'lease_ttl_too_large',
      'etcdserver: too large lease TTL',
    ]);
    await refuses(api, 'lease.grant', { ttl: -1 }, [
      'invalid_params',
      'params.ttl must be a whole number, 0 or greater',
    ]);
  });

  scenario('[W-71] revoking a lease deletes its keys in one revision', async (api) => {
    const { call } = api;
    await call('lease.grant', { id: '7', ttl: 30 });
    for (const key of ['a', 'b', 'c']) await call('kv.put', { key, value: '', lease: '7' });
    await call('kv.put', { key: 'c', value: 'kept' });
    const { header } = await call('lease.revoke', { id: '7' });
    assert.equal(header.revision, 6);
    const { kvs } = await call('kv.range', { prefix: '' });
    assert.deepEqual(
      kvs.map(({ key }: { key: string }) => key),
      ['c'],
    );
    const gone = ['lease_not_found', 'etcdserver: requested lease not found'] as const;
    await refuses(api, 'lease.revoke', { id: '7' }, gone);
    await refuses(api, 'lease.revoke', { id: '0' }, gone);
  });

  scenario(
    '[W-72] keepAlive and timeToLive report a missing lease without an error',
    async ({ call, open }) => {
      await call('lease.grant', { id: '7', ttl: 30 });
      await call('kv.put', { key: 'b', value: '', lease: '7' });
      await call('kv.put', { key: 'a', value: '', lease: '7' });
      assert.equal((await call('lease.keepAlive', { id: '7' })).ttl, 30);
      const alive = await call('lease.timeToLive', { id: '7', keys: true });
      assert.deepEqual([alive.grantedTtl, alive.keys], [30, ['a', 'b']]);
      assert.deepEqual((await call('lease.list', {})).leases, [{ id: '7' }]);
      open.store.expire('7');
      assert.equal((await call('lease.keepAlive', { id: '7' })).ttl, 0);
      const dead = await call('lease.timeToLive', { id: '7', keys: true });
      assert.deepEqual([dead.ttl, dead.grantedTtl, dead.keys], [-1, 0, []]);
    },
  );

  scenario(
    '[W-75] a repeated mutation gets its first reply and does not run again',
    async (api) => {
      const { call } = api;
      const { clientId } = await call('client.register', {});
      const once = { clientId, sequence: 1, ackedBelow: 0 };
      const put = { key: 'a', value: '1', prevKv: true, once };
      const first = await call('kv.put', put);
      await call('kv.put', { key: 'a', value: '2' });
      assert.deepEqual((await call('kv.put', put)).prevKv, first.prevKv);
      assert.equal((await call('kv.range', { key: 'a' })).kvs[0].value, '2');
      await refuses(api, 'kv.put', { ...put, once: { ...once, sequence: 0 } }, [
        'invalid_params',
        'params.once.sequence must be at least 1',
      ]);
      await refuses(api, 'kv.put', { ...put, once: { ...once, ackedBelow: 2 } }, [
        'invalid_params',
        'params.once.ackedBelow must be at most params.once.sequence',
      ]);
      const nested = { success: [{ put: { key: 'a', value: '', once } }] };
      await refuses(api, 'kv.txn', nested, [
        'invalid_params',
        'params.success[0].put.once is not a parameter',
      ]);
    },
  );

  scenario(
    '[W-76] a repeated mutation is refused when its reply was evicted or its client is unknown',
    async (api) => {
      const { call, open } = api;
      const { clientId } = await call('client.register', {});
      const value = 'x'.repeat(20_000);
      const put = (sequence: number, ackedBelow: number) => ({
        key: 'a',
        value,
        prevKv: true,
        once: { clientId, sequence, ackedBelow },
      });
      await call('kv.put', put(1, 0));
      const large = put(2, 0);
      const { header } = await call('kv.put', large);
      const evicted = await refuses(api, 'kv.put', large, [
        'reply_evicted',
        'the request was already applied',
      ]);
      assert.equal(evicted.data.revision, header.revision);
      await call('kv.put', put(3, 3));
      await refuses(api, 'kv.put', put(1, 0), ['reply_evicted', 'the request was already applied']);
      assert.equal((await call('kv.range', { key: 'a' })).kvs[0].version, 3);
      open.store.forget(clientId);
      await refuses(api, 'kv.put', put(4, 0), ['client_expired', 'the client ID is unknown']);
    },
  );

  scenario('[W-80] compaction drops history but keeps the state at its revision', async (api) => {
    const { call } = api;
    for (const value of ['1', '2', '3']) await call('kv.put', { key: 'a', value });
    await call('kv.compact', { revision: 3, physical: true });
    assert.equal((await call('kv.range', { key: 'a', revision: 3 })).kvs[0].value, '2');
    const compacted = [
      'compacted',
      'etcdserver: mvcc: required revision has been compacted',
    ] as const;
    const error = await refuses(api, 'kv.range', { key: 'a', revision: 2 }, compacted);
    assert.equal(error.data.compactRevision, 3);
    await refuses(api, 'kv.compact', { revision: 3 }, compacted);
    await refuses(api, 'kv.compact', { revision: 0 }, compacted);
    await refuses(api, 'kv.compact', { revision: 99 }, [
      'future_revision',
      'etcdserver: mvcc: required revision is a future revision',
    ]);
    await refuses(api, 'kv.compact', { revision: -1 }, [
      'invalid_params',
      'params.revision must be a whole number, 0 or greater; got -1',
    ]);
  });

  scenario('[W-80] compaction with advance accepts a future revision', async (api) => {
    const { call } = api;
    await call('kv.put', { key: 'a', value: '1' });
    const { header } = await call('kv.compact', { revision: 500, advance: true });
    assert.equal(header.revision, 500);
    assert.equal((await call('kv.put', { key: 'a', value: '2' })).header.revision, 501);
    const error = await refuses(api, 'kv.range', { key: 'a', revision: 499 }, [
      'compacted',
      'etcdserver: mvcc: required revision has been compacted',
    ]);
    assert.equal(error.data.compactRevision, 500);
    await refuses(api, 'kv.compact', { revision: 2 ** 52 + 1, advance: true }, [
      'invalid_params',
      `the revision cannot be advanced beyond 2^52; got ${2 ** 52 + 1}`,
    ]);
  });

  scenario('[W-81] puts and grants are refused during a nospace alarm', async (api) => {
    const { call, open } = api;
    await call('kv.put', { key: 'a', value: '' });
    open.store.raise({ memberId: '7', alarm: 'nospace' });
    const noSpace = ['no_space', 'etcdserver: mvcc: database space exceeded'] as const;
    await refuses(api, 'kv.put', { key: 'a', value: '1' }, noSpace);
    await refuses(api, 'lease.grant', { ttl: 5 }, noSpace);
    assert.equal((await call('kv.deleteRange', { key: 'a' })).deleted, 1);
    const alarm = { memberId: '7', alarm: 'nospace' };
    assert.deepEqual((await call('maintenance.alarms', {})).alarms, [alarm]);
    assert.deepEqual((await call('maintenance.status', {})).alarms, [alarm]);
    assert.deepEqual((await call('maintenance.disarm', { alarm: 'corrupt' })).alarms, []);
    assert.deepEqual((await call('maintenance.disarm', {})).alarms, [alarm]);
    await call('kv.put', { key: 'a', value: '1' });
    await refuses(api, 'maintenance.disarm', { alarm: 'fire' }, [
      'invalid_params',
      'params.alarm must be nospace or corrupt',
    ]);
  });

  scenario('[W-83] hashKv accepts every revision that can be read', async (api) => {
    const { call, open } = api;
    for (const value of ['1', '2', '3']) await call('kv.put', { key: 'a', value });
    await call('kv.compact', { revision: 3 });
    const { header: _, ...hash } = await call('maintenance.hashKv', { revision: 3 });
    const { stamp: _stamp, ...expected } = await open.store.run('maintenance.hashKv', {
      revision: 3,
    });
    assert.deepEqual(hash, expected);
    assert.deepEqual([hash.hashRevision, hash.compactRevision], [3, 3]);
    assert.equal((await call('maintenance.hashKv', {})).hashRevision, 4);
    await refuses(api, 'maintenance.hashKv', { revision: 2 }, [
      'compacted',
      'etcdserver: mvcc: required revision has been compacted',
    ]);
    await refuses(api, 'maintenance.hashKv', { revision: 99 }, [
      'future_revision',
      'etcdserver: mvcc: required revision is a future revision',
    ]);
  });

  scenario('[W-84] an operator can raise an alarm, and defragment succeeds', async (api) => {
    const { call } = api;
    const alarm = { memberId: '42', alarm: 'nospace' };
    const raised = { ...alarm, byHand: true };
    assert.deepEqual((await call('maintenance.arm', alarm)).alarms, [raised]);
    assert.deepEqual((await call('maintenance.alarms', {})).alarms, [raised]);
    await refuses(api, 'maintenance.arm', { alarm: 'nospace' }, [
      'invalid_params',
      'params.memberId is missing',
    ]);
    assert.equal((await call('maintenance.defragment', {})).header.revision, 1);
  });

  scenario(
    '[W-82] a hash is returned with its revision, compact revision and applied index',
    async ({ call, open }) => {
      await call('kv.put', { key: 'a', value: '' });
      const { header, ...hash } = await call('maintenance.hash', {});
      const { appliedIndex } = open.store.status();
      const { hash: expected } = await open.store.run('maintenance.hash', {});
      assert.deepEqual(hash, {
        hash: expected,
        revision: header.revision,
        compactRevision: 0,
        appliedIndex,
      });
    },
  );
});
