/** Members whose disks return to an earlier state, or are damaged, and how they are repaired. */

import assert from 'node:assert/strict';
import {
  cpSync,
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import { extname, join } from 'node:path';
import { test } from 'node:test';
import { harmless } from '../../support/processes/machine-guard.ts';
import { http, lockstep, temporaryDirectory, until } from '../../support/processes/processes.ts';
import {
  type MemberProcess,
  smallFiles,
  startCluster,
} from '../../support/processes/real-cluster.ts';

async function run(to: readonly MemberProcess[], ...words: string[]): Promise<string> {
  const endpoints = to.map(({ address }) => address).join(',');
  const { code, stdout, stderr } = await lockstep([...words, '--endpoints', endpoints]);
  assert.equal(code, 0, `${words.join(' ')}: ${stderr}`);
  return stdout;
}

async function put(to: MemberProcess, key: string, value = 'x'): Promise<void> {
  const { status, body } = await http(to.address, `/v1/kv/${key}`, { method: 'PUT', body: value });
  assert.equal(status, 200, body);
}

/** Stops a member and returns a function that puts its present data directory back. */
async function remember(member: MemberProcess): Promise<() => void> {
  await member.kill();
  const { dataDir } = member.plan;
  const copy = `${dataDir}-earlier`;
  cpSync(dataDir, copy, { recursive: true, filter: (file) => !file.endsWith('.sock') });
  return () => {
    rmSync(dataDir, { recursive: true });
    renameSync(copy, dataDir);
  };
}

async function restart(member: MemberProcess): Promise<void> {
  member.start();
  await member.ready();
}

test('a member whose data directory was rolled back gets the lost entries again, and the leader reports it', async (t) => {
  // Only the leader to which the member had confirmed the entries can report their loss, so another
  // election must not happen, also on a busy machine.
  const cluster = await startCluster(t, 3, [...smallFiles, '--election-ms', '3000']);
  const { leader } = await cluster.leader();
  const [member] = cluster.others(leader);
  assert(member !== undefined);
  const rollBack = await remember(member);
  await restart(member);
  for (let at = 0; at < 5; at++) await put(leader, `key-${at}`);
  await member.kill();
  rollBack();
  await restart(member);
  await cluster.caughtUp();
  const { errors } = await leader.status();
  assert.match(errors.join(), new RegExp(`${member.name} lost log entries \\d+ to \\d+`));
  assert.equal(await run([member], 'get', 'key-', '--prefix', '--count-only'), '5\n');
});

test('a member with writes that the others have lost stops, lists them, and joins again after it was replaced', async (t) => {
  const cluster = await startCluster(t, 3);
  const { leader: holder } = await cluster.leader();
  const [victim, away] = cluster.others(holder);
  assert(victim !== undefined && away !== undefined);
  const rollBack = await remember(victim);
  await restart(victim);
  await away.kill();
  for (let at = 0; at < 3; at++) await put(holder, `only-${at}`);
  await Promise.all([holder.kill(), victim.kill()]);
  rollBack();
  victim.start();
  await restart(away);

  holder.start();
  const { code } = await holder.program.ended();
  assert.equal(code, 1);
  const [, command = '', from = ''] =
    /lockstep (member writes --data-dir \S+ --from (\d+))/.exec(holder.program.stderr) ?? [];
  assert.notEqual(command, '', holder.describe());
  assert.match(holder.program.stderr, new RegExp(`lockstep member replace ${holder.name}`));
  const others = [victim, away];
  const { errors } = await away.status();
  assert.match(errors.join(), new RegExp(`corrupt alarm on member ${holder.name}: `));
  assert.equal((await http(away.address, '/readyz')).status, 200);

  const { dataDir } = holder.plan;
  const listed = await lockstep(harmless(command).split(' '));
  assert.equal(listed.stderr, '');
  assert.equal(listed.stdout, 'PUT\nonly-0\nx\nPUT\nonly-1\nx\nPUT\nonly-2\nx\n');

  await run(others, 'put', 'later', 'x');
  await run(others, 'member', 'replace', holder.name);
  holder.start();
  await until(
    'the member has joined as a new one',
    async () => holder.program.stdout.includes('joining as a new member'),
    cluster,
  );
  await holder.ready();
  assert.equal(await run([holder], 'get', 'later', '--print-value-only'), 'x\n');
  await until('the alarm of the replaced member is cleared', async () => {
    const alarms = await run(others, 'alarm', 'list');
    return alarms === '';
  });
  const old = join(dataDir, 'old');
  const again = await lockstep([
    'member',
    'writes',
    '--data-dir',
    old,
    '--from',
    from,
    '-w',
    'json',
  ]);
  assert.deepEqual(
    again.stdout
      .trim()
      .split('\n')
      .map((line) => JSON.parse(line).events[0].kv.key),
    ['only-0', 'only-1', 'only-2'],
  );
});

test('a member with a damaged log rejoins automatically after it was replaced', async (t) => {
  const cluster = await startCluster(t, 3);
  const { leader } = await cluster.leader();
  const [member] = cluster.others(leader);
  assert(member !== undefined);
  const others = cluster.others(member);
  for (let at = 0; at < 50; at++) await put(leader, 'k', 'x'.repeat(200));
  await member.kill();
  const { dataDir } = member.plan;
  const log = readdirSync(dataDir).find((name) => /^wal-.*\.log$/.test(name)) ?? '';
  const bytes = readFileSync(join(dataDir, log));
  bytes.fill(7, 6_000, 6_010);
  writeFileSync(join(dataDir, log), bytes);

  member.start();
  assert.equal((await member.program.ended()).code, 1);
  assert.match(member.program.stderr, new RegExp(`lockstep member replace ${member.name}`));
  await run(others, 'member', 'replace', member.name);
  await restart(member);
  assert.ok(existsSync(join(dataDir, 'old', log)));
  assert.equal(await run([member], 'get', 'k', '--count-only'), '1\n');
});

test('a member that was stopped while moving its old files finishes its replacement', async (t) => {
  const cluster = await startCluster(t, 3);
  const { leader } = await cluster.leader();
  const [member] = cluster.others(leader);
  await put(leader, 'k', 'x');
  await member.kill();
  const { dataDir } = member.plan;
  const log = readdirSync(dataDir).find((name) => /^wal-.*\.log$/.test(name));
  mkdirSync(join(dataDir, 'old'));
  renameSync(join(dataDir, 'identity.json'), join(dataDir, 'old', 'identity.json'));

  member.start();
  assert.equal((await member.program.ended()).code, 1);
  assert.match(member.program.stderr, /was interrupted.*lockstep member replace/);
  await run(cluster.others(member), 'member', 'replace', member.name);
  await restart(member);
  for (const name of ['identity.json', log])
    assert.ok(existsSync(join(dataDir, 'old', name)), name);
  assert.equal(await run([member], 'get', 'k', '--count-only'), '1\n');
});

test('a member with readable files also rejoins automatically after it was replaced', async (t) => {
  const cluster = await startCluster(t, 3);
  const { leader } = await cluster.leader();
  const [member] = cluster.others(leader);
  await put(leader, 'k', 'x');
  await until(
    'all members have told their names',
    async () => !/not started/.test(await run([leader], 'member', 'list')),
  );
  await member.kill();
  await until('the member is replaced', () =>
    run(cluster.others(member), 'member', 'replace', member.name),
  );
  member.start();
  await member.program.said(/joining as a new member/);
  await until(
    'the new member votes',
    async () => (await run([leader], 'member', 'list')).trim().split('\n').length === 3,
  );
  assert.equal(await run([member], 'get', 'k', '--count-only'), '1\n');
});

test('the schedule keeps backups with lost writes, however far the store has gone on', async (t) => {
  const cluster = await startCluster(t, 1);
  const { leader: member } = await cluster.leader();
  const { dataDir } = member.plan;
  const into = temporaryDirectory();
  let count = 0;
  const save = async () => {
    await until('the cluster has raised its version', async () =>
      /"clusterVersion":[6-9]/.test(await run([member], 'status', '-w', 'json')),
    );
    for (let left = 3 * ++count; left > 0; left--) await put(member, 'k', 'x');
    const { file } = JSON.parse(
      await run([member], 'snapshot', 'schedule', into, '--once', '--keep', '1', '-w', 'json'),
    );
    renameSync(file, join(into, `lockstep-2020-01-0${count}T00-00-00Z.snap`));
    return readdirSync(into).map((name) => name[18] + extname(name));
  };
  const stopped = async (change) => {
    await member.kill();
    change();
    await member.run();
  };
  await save();
  await stopped(() =>
    cpSync(dataDir, `${dataDir}.copy`, {
      recursive: true,
      filter: (path) => !path.endsWith('.sock'),
    }),
  );
  assert.deepEqual(await save(), ['2.snap']);
  await stopped(() => {
    rmSync(dataDir, { recursive: true });
    renameSync(`${dataDir}.copy`, dataDir);
  });
  assert.deepEqual(await save(), ['2.snap', '2.keep', '3.snap']);
  await stopped(() => rmSync(dataDir, { recursive: true }));
  count = 8;
  assert.deepEqual(await save(), ['2.snap', '2.keep', '3.snap', '9.snap']);
});
