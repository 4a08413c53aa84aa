/**
 * Calls every public method as plain JavaScript might: with an argument missing, misplaced or
 * mistyped.
 */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { inspect } from 'node:util';
import * as clientApi from '@lockstep/client';
import * as configApi from '@lockstep/config';
import * as electionApi from '@lockstep/election';
import * as locksApi from '@lockstep/locks';
import { createTestCluster } from '@lockstep/server/testing';
import * as fc from 'fast-check';
import { z } from 'zod';
import { warningsOf } from '../../support/warnings.ts';

const api = { ...clientApi, ...configApi, ...locksApi, ...electionApi };
const { codecs, compare, op } = api;
const password = 'correct-horse';
const task = () => 'v';
const prefix = { prefix: 'k' };
const schedule = { everyMs: 60_000, task };
/** Placeholders for arguments that belong to the cluster of one call. */
const [client, mutexes] = [Symbol('client'), Symbol('mutexes')];
const space = (c) => new api.Space(c, '', codecs.text);
const writes = {
  put: ['k', 'v', {}],
  create: ['new', 'v', {}],
  update: ['k', 'v', { ifRevision: 2 }],
  modify: ['k', task, {}],
  get: ['k', {}],
  delete: ['k', {}],
  scan: [prefix, {}],
  watch: [prefix, { initial: true }],
};
const lockable = { acquire: [{}], tryAcquire: [{}], run: [task, {}], tryRun: [task, {}] };
const reader = { waitFor: [2, {}], subscribe: [task] };
const each = (names, args) => Object.fromEntries(names.split(' ').map((name) => [name, args]));

/** How to get each object, and a correct call of each method that takes arguments. */
const subjects = {
  exports: [
    () => api,
    {
      Client: [{}],
      Space: [client, 'a/', codecs.text],
      Counter: [client, 'n'],
      ...each('Auth KeyHistory Maintenance Members', [client]),
      ...each('Mutex RwLock Election inspectJob pauseJob resumeJob removeJob runJobNow', [
        client,
        'name',
        {},
      ]),
      ...each('inspectMutex inspectRwLock inspectSemaphore inspectElection', [client, 'name']),
      Semaphore: [client, 'name', { limit: 2 }],
      resizeSemaphore: [client, 'name', 2],
      PeriodicJob: [client, 'name', schedule],
      listJobs: [client, {}],
      AllOf: [mutexes],
      acquireAll: [mutexes, {}],
      stm: [client, task, {}],
    },
  ],
  client: [
    (c) => c,
    {
      ...writes,
      ...each('connections ready close', [{}]),
      range: [prefix, {}],
      txn: [{ success: [op.get('k')] }, {}],
      watchAs: [{ ...prefix, initial: true }, task],
      compact: [1, {}],
    },
  ],
  leases: [
    (c) => c.leases,
    { grant: [{ ttl: 10 }, {}], ...each('revoke keepAlive timeToLive', ['7', {}]), list: [{}] },
  ],
  builder: [
    (c) => c.txn(),
    { if: [compare.exists('k')], ...each('do else', [op.get('k')]), commit: [{}] },
  ],
  op: [() => op, { put: ['k', 'v', {}], ...each('get range delete', ['k', {}]), txn: [{}] }],
  compare: [
    () => compare,
    {
      ...each('exists missing', ['k']),
      ...each('version createRevision modRevision', ['k', '=', 1]),
      ...each('value lease', ['k', '=', '7']),
    },
  ],
  codecs: [() => codecs, { schema: [z.string()] }],
  space: [
    space,
    { ...writes, list: [prefix, {}], space: ['a/', codecs.text], selector: [prefix], key: ['k'] },
  ],
  'space.op': [(c) => space(c).op, { put: ['k', 'v', {}], ...each('get delete', ['k']) }],
  'space.compare': [
    (c) => space(c).compare,
    { ...each('exists missing unchanged', ['k']), value: ['k', 'v'] },
  ],
  LiveCache: [() => api.LiveCache, { open: [client, prefix, {}] }],
  cache: [
    (c) => api.LiveCache.open(c, prefix),
    { ...reader, ...each('get has', ['k']), changes: [{}] },
  ],
  LiveDocument: [() => api.LiveDocument, { open: [client, 'a/', {}] }],
  document: [(c) => api.LiveDocument.open(c, 'a/'), { ...reader, onChange: [task] }],
  Session: [() => api.Session, { open: [client, {}] }],
  session: [(c) => api.Session.open(c), { waitUntil: [Promise.resolve()] }],
  counter: [(c) => new api.Counter(c, 'n'), { add: [1, {}], value: [{}] }],
  history: [
    (c) => new api.KeyHistory(c),
    { ...each('changes erase', ['k', {}]), at: ['k', 2, {}] },
  ],
  auth: [
    (c) => new api.Auth(c),
    {
      ...each('status enable disable users roles', [{}]),
      ...each('addUser changePassword grantRole revokeRole revokePermission', ['a', 'b', {}]),
      ...each('deleteUser rolesOf addRole deleteRole permissionsOf', ['a', {}]),
      grantPermission: ['a', 'read', prefix, {}],
    },
  ],
  members: [
    (c) => new api.Members(c),
    {
      list: [{}],
      add: [{ peerAddress: '' }, {}],
      ...each('remove promote', ['7', {}]),
      ...each('update replace', ['7', '', {}]),
    },
  ],
  maintenance: [
    (c) => new api.Maintenance(c),
    {
      ...each('requestRates alarms disarm confirmSnapshot', [{}]),
      ...each('status hash', [undefined, {}]),
      hashKv: [0, undefined, {}],
      arm: ['7', 'nospace', {}],
      moveLeader: ['7', {}],
    },
  ],
  mutex: [(c) => new api.Mutex(c, 'name'), lockable],
  readLock: [(c) => new api.RwLock(c, 'name').read, lockable],
  semaphore: [(c) => new api.Semaphore(c, 'name', { limit: 2 }), { ...lockable, resize: [3] }],
  election: [
    (c) => new api.Election(c, 'name'),
    { ...each('campaign leader observe candidates', [{}]), run: [task, {}] },
  ],
  term: [(c) => new api.Election(c, 'name').campaign(), each('proclaim transferTo', ['a'])],
  job: [
    (c) => new api.PeriodicJob(c, 'name', schedule),
    each('status runNow pause resume run', [{}]),
  ],
};

/** These wait for an event, a worker or another endpoint, or run until they are stopped. */
const mayWait = /watch|observe|Now$|maintenance\.(status|hash)|(election|job)\.run$/;
/** Internal methods, and `snapshot`, which bypasses the simulated network. */
const unchecked =
  /^(constructor|shape|follow|running|refused|hold|hasDropped|onKeysRead|giveUp|snapshot)$/;
/** 100 tries every mistake. */
const casesPerMethod = Number(process.env.LOCKSTEP_LAW_CASES ?? 3);
const wrongValues = [undefined, null, 1, 'k', true, {}, ['k'], { key: 'k' }, task];

/** Returns every way to get one argument wrong. */
function mistakesIn(args) {
  return args.flatMap((_, at) => [
    args.slice(0, at),
    args.toSpliced(at, 1),
    ...wrongValues.map((value) => args.with(at, value)),
  ]);
}

async function use(subject, method, args) {
  const result = await (/^[A-Z]/.test(method)
    ? new subject[method](...args)
    : subject[method](...args));
  if (result instanceof api.TxnBuilder) return result.commit();
  if (result?.[Symbol.asyncIterator]) for await (const item of result) return [result, item];
  return result;
}

async function check(name, method, args) {
  await using cluster = await createTestCluster({ members: 1 });
  const c = cluster.client({ auth: { name: 'ada', password } });
  await cluster.advanceUntil(c.put('k', 'v'));
  const subject = await cluster.advanceUntil(Promise.resolve(subjects[name][0](c)));
  const real = args.map((one) =>
    one === client ? c : one === mutexes ? [new api.Mutex(c, 'name')] : one,
  );
  const outcomes = [];
  use(subject, method, real).then(
    (result) => outcomes.push({ result }),
    (error) => outcomes.push({ error }),
  );
  await cluster.advance(100);
  assert.ok(outcomes.length > 0 || mayWait.test(`${name}.${method}`), 'the call hangs');
  const { error } = outcomes[0] ?? {};
  if (error && !(error instanceof api.LockstepError && !error.ambiguous)) throw error;
  assert.doesNotMatch(String(error), /is not a function|Cannot read prop/);
  assert.ok(
    !inspect([subject, outcomes], { depth: 8 }).includes(password),
    'the password is printed',
  );
}

for (const [name, [, calls]] of Object.entries(subjects)) {
  test(`${name}: a call works or fails immediately with a LockstepError`, async (t) => {
    warningsOf(t);
    const failures = [];
    let seed = name.length;
    for (const [method, args] of Object.entries(calls)) {
      const all = mistakesIn(args);
      const count = Math.min(all.length, casesPerMethod);
      const some = fc.shuffledSubarray(all, { minLength: count, maxLength: count });
      const [sample] = await fc.sample(some, { seed: ++seed, numRuns: 1 });
      for (const given of [args, ...sample])
        await check(name, method, given).catch((error) =>
          failures.push(`${method}(${inspect(given)}): ${error}`),
        );
    }
    assert.deepEqual(failures, []);
  });
}

test('the table covers every method that requires an argument', async () => {
  await using cluster = await createTestCluster({ members: 1 });
  const missing = [];
  for (const [name, [create, calls]] of Object.entries(subjects)) {
    const subject = await cluster.advanceUntil(Promise.resolve(create(cluster.client())));
    if ([undefined, Object, Function].includes(subject.constructor)) continue;
    for (const [method, { value }] of Object.entries(
      Object.getOwnPropertyDescriptors(Object.getPrototypeOf(subject)),
    ))
      if (value?.length > 0 && !(method in calls) && !unchecked.test(method))
        missing.push(`${name}.${method}`);
  }
  assert.deepEqual(missing, []);
});
