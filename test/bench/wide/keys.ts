/** Ranges, writes and transactions. */
import { etcdRange, jsonPost, numberedKey } from './driver.ts';
import { counted, type Stage } from './stage.ts';
import { repeatedly, type Subject } from './subject.ts';

export async function timeRanges(stage: Stage): Promise<void> {
  for (const count of [100, 100_000]) {
    const prefix = `range${count}/`;
    for (const subject of stage.all) await subject.load(prefix, count);
    const go = (mode: string) => (subject: Subject) =>
      subject.goRepeatedly({ op: 'range', mode, key: prefix, want: count });
    const v3 = (more: object, bytesMin?: number) => (subject: Subject) =>
      subject.http(jsonPost('/v3/kv/range', { ...etcdRange(prefix), ...more }), bytesMin);
    const v1 = (more: object) => (subject: Subject) =>
      subject.http(jsonPost('/v1/kv.range', { prefix, ...more }));
    const scan = (options: object) => (subject: Subject) =>
      repeatedly(async () => {
        for await (const { key } of subject.client.scan({ prefix }, options)) key.length;
      });
    const keys = counted(count, 'keys');
    await stage.feature(`range, ${keys}`, {
      go: go('all'),
      v3: v3({}, count * 256),
      v1: (subject) => subject.goRepeatedly({ op: 'v1scan', key: prefix, want: count }),
      library: scan({}),
      words: ['get', prefix, '--prefix'],
    });
    await stage.feature(`keys only, ${keys}`, {
      go: go('keys'),
      v3: v3({ keys_only: true }),
      library: scan({ keysOnly: true }),
    });
    await stage.feature(`count, ${keys}`, {
      go: go('count'),
      v3: v3({ count_only: true }),
      v1: v1({ countOnly: true }),
      library: ({ client }) => repeatedly(() => client.range({ prefix }, { countOnly: true })),
    });
    await stage.feature(`sorted, ${keys}`, { go: go('sorted') });
    await stage.feature(`newest 10 of ${keys}`, {
      go: go('top'),
      v3: v3({ sort_target: 'MOD', sort_order: 'DESCEND', limit: 10 }),
      v1: v1({ sortTarget: 'mod', sortOrder: 'descend', limit: 10 }),
    });
  }
}

export async function timeWrites(stage: Stage): Promise<void> {
  // Keeps the large values within etcd's quota.
  const compact = (subject: Subject) => subject.go({ op: 'compact' });
  for (const [name, size] of Object.entries({ '256 bytes': 256, '1 MiB': 2 ** 20 })) {
    const value = 'v'.repeat(size);
    const put = {
      go: (subject) => subject.goRepeatedly({ op: 'put', key: 'one', size }),
      v3: (subject) =>
        subject.http(jsonPost('/v3/kv/put', { key: btoa('one'), value: btoa(value) })),
      v1: (subject) => subject.http({ method: 'PUT', path: '/v1/kv/one', body: value }),
      library: ({ client }) => repeatedly(() => client.put('one', value)),
      words: ['put', 'one'],
      input: value,
    };
    await stage.feature(`put, ${name}`, put, { after: compact });
    await stage.feature(`get, ${name}`, {
      go: (subject) => subject.goRepeatedly({ op: 'get', key: 'one', size }),
      v3: (subject) => subject.http(jsonPost('/v3/kv/range', { key: btoa('one') }), size),
      v1: (subject) => subject.http({ method: 'GET', path: '/v1/kv/one' }, size),
      library: ({ client }) => repeatedly(async () => (await client.get('one'))?.value),
      words: ['get', 'one'],
    });
  }
  await timeTransactions(stage);
  for (const count of [100, 100_000]) {
    const before = (subject: Subject) => subject.load('old/', count);
    const go = (subject: Subject) => subject.go({ op: 'delete', key: 'old/', want: count });
    await stage.feature(`delete, ${counted(count, 'keys')}`, { go }, { before });
    await stage.feature(`compact, ${counted(count, 'versions')}`, { go: compact }, { before });
  }
}

async function timeTransactions(stage: Stage): Promise<void> {
  const value = 'v'.repeat(256);
  await stage.feature('compare-and-swap', {
    go: (subject) => subject.goRepeatedly({ op: 'cas', key: 'swapped' }),
    library: async ({ client }) => {
      let { header } = await client.put('swapped', value);
      return repeatedly(async () => {
        ({ header } = await client.put('swapped', value, { ifRevision: header.revision }));
      });
    },
  });
  for (const count of [2, 128]) {
    const keys = Array.from({ length: count }, (_, at) => numberedKey('txn/', at));
    const etcdPuts = keys.map((key) => ({ request_put: { key: btoa(key), value: btoa(value) } }));
    const puts = keys.map((key) => ({ put: { key, value } }));
    await stage.feature(`transaction, ${count} puts`, {
      go: (subject) => subject.goRepeatedly({ op: 'txn', key: 'txn/', n: count }),
      v3: (subject) => subject.http(jsonPost('/v3/kv/txn', { success: etcdPuts })),
      v1: (subject) => subject.http(jsonPost('/v1/kv.txn', { success: puts })),
      library: ({ client, library }) =>
        repeatedly(() => client.txn({ success: keys.map((key) => library.op.put(key, value)) })),
      words: ['txn'],
      input: `\n${keys.map((key) => `put ${key} ${value}\n`).join('')}\n\n`,
    });
  }
}
