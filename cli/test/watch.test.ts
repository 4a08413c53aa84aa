import assert from 'node:assert/strict';
import type { ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { tmpdir } from 'node:os';
import { type TestContext, test } from 'node:test';
import { lockstep, startLockstep } from '../../test/support/command.ts';
import { FakeMember } from '../../test/support/members/fake-member.ts';
import { ended, spawnLockstep } from '../../test/support/processes/built-command.ts';

async function start(t: TestContext): Promise<{ member: FakeMember; env: Record<string, string> }> {
  const member = await FakeMember.start();
  t.after(() => member.stop());
  return { member, env: { LOCKSTEP_ENDPOINTS: member.address } };
}

interface Watching {
  readonly member: FakeMember;
  readonly exit: Promise<number | string>;
  readonly process: ChildProcess;
  /** Resolves when the output on stdout and stderr matches. */
  said(pattern: RegExp): Promise<void>;
  output(): string;
}

/** Starts `watch` in a child process. Resolves when the watch is created. */
async function watching(t: TestContext, ...words: string[]): Promise<Watching> {
  const { member, env } = await start(t);
  const child = spawnLockstep(['watch', ...words], env);
  t.after(() => child.kill('SIGKILL'));
  const { stdout, stderr } = child;
  assert.ok(stdout !== null && stderr !== null);
  let output = '';
  for (const stream of [stdout, stderr]) {
    stream.setEncoding('utf8').on('data', (text: string) => {
      output += text;
      child.emit('said');
    });
  }
  const exit = ended(child);
  await Promise.race([member.next('watch.create'), exit]);
  const said = async (pattern: RegExp): Promise<void> => {
    while (!pattern.test(output)) {
      const end = await Promise.race([once(child, 'said'), exit]);
      if (!Array.isArray(end)) assert.match(output, pattern);
    }
  };
  return { member, exit, process: child, said, output: () => output };
}

test('watch -- CMD runs the command for one event at a time, in order', async (t) => {
  const show =
    'echo "begin $LOCKSTEP_REVISION $LOCKSTEP_EVENT_TYPE $ETCD_WATCH_KEY $(cat)"; echo "end $LOCKSTEP_REVISION"';
  const running = await watching(t, 'a/', '--prefix', '--', 'sh', '-c', show);
  const { member } = running;
  member.put('a/1', 'x y');
  member.put('b', 'elsewhere');
  member.put('a/2', 'y');
  member.delete({ prefix: 'a/' });
  await running.said(/end 5\n[\s\S]*end 5\n/);
  const output = running.output(); // Before the signal, which may interrupt the last command.
  running.process.kill('SIGINT');
  assert.equal(await running.exit, 0);
  assert.equal(
    output,
    'begin 2 put "a/1" x y\nend 2\nbegin 4 put "a/2" y\nend 4\n' +
      'begin 5 delete "a/1" \nend 5\nbegin 5 delete "a/2" \nend 5\n',
  );
});

test('watch -- CMD writes large and binary values to standard input only', async (t) => {
  const show = 'echo "$LOCKSTEP_VALUE_BYTES [$(env | grep -c ^LOCKSTEP_VALUE=)] $(cksum)"';
  const running = await watching(t, 'a', '--', 'sh', '-c', show);
  running.member.put('a', { base64: Buffer.from([0xff, 0x00, 0x0a]).toString('base64') });
  running.member.put('a', 'v'.repeat(1_000_000));
  await running.said(/1000000 \[0\] .*\n/);
  assert.equal(running.output(), '3 [0] 1466344448 3\n1000000 [0] 3946977879 1000000\n');
  running.process.kill('SIGTERM');
  assert.equal(await running.exit, 0);
});

test('watch -- CMD prints an error and continues if the command fails or is missing', async (t) => {
  const running = await watching(t, 'a', '--', 'sh', '-c', 'exit $LOCKSTEP_REVISION');
  running.member.put('a', 'v'.repeat(1_000_000));
  running.member.put('a', '2');
  await running.said(/revision 3/);
  running.process.kill('SIGINT');
  assert.equal(await running.exit, 0);
  assert.equal(
    running.output(),
    'lockstep: the command failed for the put event on a at revision 2: exit code 2\n' +
      'lockstep: the command failed for the put event on a at revision 3: exit code 3\n',
  );
  const missing = await watching(t, 'a', '--', '/nowhere/program');
  missing.member.put('a', '1');
  await missing.said(/failed .*: "\/nowhere\/program" was not found/);
  missing.process.kill('SIGINT');
  assert.equal(await missing.exit, 0);
});

test('watch --exit-on-error exits with 4 when the command fails', async (t) => {
  const running = await watching(t, 'a', '--exit-on-error', '--', 'sh', '-c', 'kill -9 $$');
  running.member.put('a', '1');
  running.member.put('a', '2');
  assert.equal(await running.exit, 4);
  assert.match(running.output(), /^lockstep: the command failed .* revision 2: signal SIGKILL\n$/);
});

test('watch -- CMD forwards SIGINT to the running command, and waits until it exits', async (t) => {
  const patient = 'trap "echo told; exit 0" INT; echo running; while :; do sleep 0.02; done';
  const running = await watching(t, 'a', '--', 'sh', '-c', patient);
  running.member.put('a', '1');
  running.member.put('a', '2');
  await running.said(/running/);
  running.process.kill('SIGINT');
  assert.equal(await running.exit, 0);
  // The two processes write to different pipes, so the order of their output varies.
  const [first, ...others] = running.output().trim().split('\n');
  assert.equal(first, 'running');
  assert.match(others.sort().join('\n'), /^lockstep: waiting for the command to exit; .*\ntold$/);
});

test('watch -- CMD kills the command on a second SIGINT, and prints the revision from which to resume', async (t) => {
  const deaf = 'trap "" INT; echo running; while :; do sleep 0.02; done';
  const running = await watching(t, 'a', '--', 'sh', '-c', deaf);
  running.member.put('a', '1');
  await running.said(/running/);
  running.process.kill('SIGINT');
  await running.said(/press Ctrl-C again to kill it/);
  running.process.kill('SIGINT');
  assert.equal(await running.exit, 0);
  assert.match(running.output(), /signal SIGKILL; to replay this event, restart with --rev 2/);
});

test('watch -- CMD stops reading events while the command runs', async (t) => {
  const hold = 'echo "at $LOCKSTEP_REVISION"; [ $LOCKSTEP_REVISION != 2 ] || read -r _ < "$GATE"';
  const running = await watching(
    t,
    'a',
    '--',
    'sh',
    '-c',
    `GATE="${tmpdir()}/gate-$$"; mkfifo "$GATE"; echo "gate $GATE"; ${hold}; rm "$GATE"`,
  );
  const { member } = running;
  member.put('a', 'first');
  await running.said(/at 2/);
  const stopped = member.next('watch.cancel');
  // More than the watch buffers.
  for (let count = 0; count < 20; count++) member.put('a', `${count}`.repeat(500_000));
  await stopped;
  const gate = /gate (.+)/.exec(running.output())?.[1] ?? '';
  const { writeFile } = await import('node:fs/promises');
  await writeFile(gate, 'go on\n');
  await running.said(/at 22/);
  running.process.kill('SIGINT');
  assert.equal(await running.exit, 0);
  const revisions = [...running.output().matchAll(/at (\d+)/g)].map(([, one]) => Number(one));
  assert.deepEqual(
    revisions,
    Array.from({ length: 21 }, (_, at) => at + 2),
  );
});

test('get --watch prints the current keys, and then each later event once', async (t) => {
  const { member, env } = await start(t);
  member.put('a/1', 'one');
  member.put('a/2', 'two');
  member.put('b', 'elsewhere');
  const created = member.next('watch.create');
  // This put is between the response and the creation of the watch.
  const between = member
    .next('kv.range')
    .then(() => queueMicrotask(() => member.put('a/1', 'between')));
  const running = startLockstep(['get', 'a/', '--prefix', '--watch'], { env });
  assert.equal((await created).params.startRevision, 5);
  await between;
  member.put('a/3', 'three');
  member.delete({ key: 'a/2' });
  await running.seen('DELETE\na/2\n\n');
  running.stop('SIGINT');
  const { exitCode, stdout, stderr } = await running.done;
  assert.deepEqual([exitCode, stderr], [0, '']);
  assert.equal(
    stdout.toString(),
    'a/1\none\na/2\ntwo\nPUT\na/1\nbetween\nPUT\na/3\nthree\nDELETE\na/2\n\n',
  );
});

test('get --watch starts at the next revision, also with chunks, --keys-only, --rev and JSON', async (t) => {
  const { member, env } = await start(t);
  for (const value of ['1', '2', '3']) member.put('k', value);
  let count = 0;
  const watched = async (...how: string[]): Promise<string> => {
    const value = `new ${++count}`;
    const created = member.next('watch.create');
    const running = startLockstep(['get', 'k', '--watch', ...how], { env });
    await created;
    member.put('k', value);
    await running.seen(how.includes('--keys-only') ? 'PUT\nk\n' : value);
    running.stop('SIGINT');
    return (await running.done).stdout.toString();
  };
  member.failNext('kv.range', 'answer_too_large');
  assert.equal(await watched(), 'k\n3\nPUT\nk\nnew 1\n');
  assert.equal(await watched('--keys-only'), 'k\nPUT\nk\n');
  const rows = (await watched('-w', 'json'))
    .trim()
    .split('\n')
    .map((row) => JSON.parse(row));
  assert.deepEqual([rows[0].kvs[0].modRevision, rows[1].revision, rows.length], [6, 7, 2]);
  assert.deepEqual(Object.keys(rows[1].events[0]), ['type', 'kv', 'isInitial']);
  await watched('--rev', '3', '--keys-only');
  assert.equal(member.seenOf('watch.create').at(-1)?.params.startRevision, 4);
  assert.equal((await lockstep(['get', 'k', '--watch', '--limit', '1'], { env })).exitCode, 1);
});

test('watch says why it does not continue at a member of another cluster', async (t) => {
  const running = await watching(t, 'a');
  running.member.clusterId = '78';
  running.member.cut();
  await running.said(
    /still not connected \(.*the member belongs to cluster 78, but this client expects cluster 77/,
  );
  assert.match(running.output(), /^lockstep: connection lost /);
});

test('watch says when its member has no leader, and when it has one again', async (t) => {
  const running = await watching(t, 'a');
  running.member.hasLeader = false;
  running.member.heartbeat(false);
  await running.said(/not receiving updates \(the member has no leader\)/);
  running.member.hasLeader = true;
  running.member.heartbeat(true);
  await running.said(/the cluster is available again/);
});

test('watch -- CMD says that a replaced store may have lost keys without an event', async (t) => {
  const running = await watching(t, 'a', '--prefix', '--', 'sh', '-c', 'echo "got $LOCKSTEP_KEY"');
  for (const key of ['a1', 'a2', 'a3']) running.member.put(key, '1');
  await running.said(/got a3/);
  const next = await running.member.replace({ historyId: '2' });
  t.after(() => next.stop());
  await running.said(/the store was replaced.*no longer exist are reported only with --initial/);
});
