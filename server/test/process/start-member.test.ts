import assert from 'node:assert/strict';
import { mkdtempSync, readdirSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { Client, Members } from '@lockstep/client';
import { ConfigError, type Logger, type StartOptions, startMember } from '@lockstep/server';
import { runScript } from '../../../test/support/processes/script-process.ts';

function directory(t: TestContext): string {
  const made = mkdtempSync(join(tmpdir(), 'lockstep-member-'));
  t.after(() => rmSync(made, { recursive: true, force: true }));
  return made;
}

/** Small segments are created faster. */
function settings(t: TestContext): StartOptions {
  return { dataDir: directory(t), listen: '127.0.0.1:0', walSegmentBytes: 1024 * 1024 };
}

async function problemsOf(options: StartOptions): Promise<readonly string[]> {
  try {
    await using _ = await startMember(options);
  } catch (error) {
    assert.ok(error instanceof ConfigError, String(error));
    return error.problems;
  }
  return assert.fail('it started');
}

test('a member starts with default options on free ports and keeps its data across a restart', async (t) => {
  const options = settings(t);
  {
    await using member = await startMember(options);
    await using client = new Client({ endpoints: member.clientAddress });
    await client.put('a', '1');
    assert.notEqual(member.clientAddress, member.peerAddress);
    // Clients learn the address from the member list, so it must contain the bound port and not
    // port 0.
    let [self] = await new Members(client).list({ serializable: true });
    while (self?.clientAddress === '')
      [self] = await new Members(client).list({ serializable: true });
    assert.equal(self?.clientAddress, member.clientAddress);
    assert.doesNotMatch(`${self?.peerAddress}`, /:0$/);
  }
  await using again = await startMember(options);
  await using client = new Client({ endpoints: again.clientAddress });
  assert.equal((await client.get('a'))?.value, '1');
});

test('an address in use is reported with its option', async (t) => {
  await using member = await startMember(settings(t));
  const { clientAddress: taken } = member;
  const inUse = (flag: string) =>
    new RegExp(`${taken} is already in use; .* choose another address with ${flag}$`);
  await assert.rejects(
    startMember({ ...settings(t), alsoListen: [taken] }),
    inUse('--also-listen'),
  );
  const listen = { listen: taken, peerListen: '127.0.0.1:0' };
  await assert.rejects(startMember({ ...settings(t), ...listen }), inUse('--listen'));
  // The peer port follows the client port.
  const below = `127.0.0.1:${Number(taken.split(':')[1]) - 1}`;
  const { dataDir } = settings(t);
  await assert.rejects(startMember({ dataDir, listen: below }), inUse('--listen'));
});

test('a host that is not of this machine is reported with the option that has it', async (t) => {
  const foreign = '192.0.2.1';
  await assert.rejects(
    startMember({ ...settings(t), listen: `${foreign}:2379` }),
    /^Error: 192\.0\.2\.1:2379 is not a local address on this machine; .* with --listen$/,
  );
  await assert.rejects(
    startMember({ ...settings(t), peerListen: `${foreign}:2380` }),
    /^Error: 192\.0\.2\.1:2380 is not a local address on this machine; .* with --peer-listen /,
  );
});

test('a failed start is logged with its reason', async (t) => {
  const lines: string[] = [];
  const add = (_: object, sentence: string): void => void lines.push(sentence);
  const log: Logger = { info: () => {}, warn: add, error: add };
  await using member = await startMember(settings(t));
  const { dataDir } = member.config;
  await assert.rejects(
    startMember({ ...settings(t), dataDir, log }),
    /is in use by another member/,
  );
  assert.match(lines.join(), /^[^,]+ is in use by another member/);
});

test('close() may be called more than once', async (t) => {
  const member = await startMember(settings(t));
  await Promise.all([member.close(), member.close(), member[Symbol.asyncDispose]()]);
  await using again = await startMember({ ...settings(t), dataDir: member.config.dataDir });
  assert.notEqual(again.clientAddress, '');
});

test('an invalid option is reported by its name', async (t) => {
  const good = settings(t);
  // Callers without TypeScript can pass unknown options.
  const unknown: object = { ...good, listn: '127.0.0.1:0' };
  assert.deepEqual(await problemsOf(unknown as StartOptions), [
    'there is no setting "listn"; did you mean "listen"?',
  ]);
  assert.match(
    (await problemsOf({ ...good, listen: '2379' })).join(),
    /^listen must be in the form host:port/,
  );
  assert.match(
    (await problemsOf({ ...good, heartbeatMs: 100, electionMs: 200 })).join(),
    /^electionMs is 200; it must be at least 5 times heartbeatMs, so 500 or more$/,
  );
  assert.match(
    (await problemsOf({ ...good, name: 'a', initialCluster: { b: '127.0.0.1:1' } })).join(),
    /^initialCluster does not include this member: name is "a", but the listed members are b$/,
  );
  assert.match((await problemsOf({ ...good, log: 'loud' as 'info' })).join(), /^logLevel must be/);
  assert.match(
    (await problemsOf({ ...good, log: { info: () => {} } as unknown as Logger })).join(),
    /^log must be a logger with info, warn and error methods, or one of trace/,
  );
});

test('a logger in the options gets the log events of the member', async (t) => {
  const said: string[] = [];
  const note = (fields: object, sentence: string): void => {
    said.push(`${JSON.stringify(fields)} ${sentence}`);
  };
  const log: Logger = { info: note, warn: note, error: note };
  await using _ = await startMember({ ...settings(t), listen: '0.0.0.0:0', log });
  assert.match(
    said.join('\n'),
    /"event":"configured".*listen is a wildcard address, so advertise must be set to an address/,
  );
});

test('a member prints nothing, adds no process listeners, and lets the process exit after close()', async (t) => {
  const script = `
    import { startMember } from '@lockstep/server';
    const signals = () => ['SIGINT', 'SIGTERM', 'exit', 'uncaughtException'].map((name) => process.listenerCount(name));
    const before = signals().join();
    const member = await startMember(${JSON.stringify(settings(t))});
    if (signals().join() !== before) throw new Error('the member listens to the process');
    await member.close();`;
  assert.deepEqual(await runScript(t, script), { code: 0, out: '', err: '' });
});

/**
 * Starts a member, creates the key `kept` if it is missing, and stops the member. Returns the
 * revision of a key that existed, and all warnings.
 */
async function keep(options: StartOptions): Promise<{ revision?: number; warnings: string }> {
  const warnings: string[] = [];
  const warn = (_: object, sentence: string) => warnings.push(sentence);
  const log: Logger = { info: () => {}, warn, error: warn };
  await using member = await startMember({ ...options, log });
  await using client = new Client({ endpoints: member.clientAddress });
  const found = await client.get('kept');
  if (found === undefined) await client.put('kept', 'x');
  return { ...(found && { revision: found.modRevision }), warnings: warnings.join('\n') };
}

test('a founding member keeps its data when its address or --initial-cluster changes', async (t) => {
  const founder = { ...settings(t), name: 'a', peerAdvertise: 'here.test:1' };
  await keep(founder);
  const moved = { ...founder, peerAdvertise: 'there.test:1' };
  assert.deepEqual(await keep(moved), { revision: 2, warnings: '' });
  const initialCluster = { a: 'there.test:1', b: 'b.test:1', c: 'c.test:1' };
  const { revision, warnings } = await keep({ ...moved, initialCluster });
  assert.equal(revision, 2);
  assert.match(warnings, /ignoring --initial-cluster .* created with a different list/);
});

test('a founding member whose cluster never started can start with a corrected --initial-cluster', async (t) => {
  const founder = { ...settings(t), name: 'a', peerAdvertise: 'here.test:1' };
  const mistyped = { a: 'here.test:1', b: 'typo.test:1', c: 'c.test:1' };
  await (await startMember({ ...founder, initialCluster: mistyped })).close();
  assert.deepEqual(await keep(founder), { warnings: '' });
  assert.equal((await keep(founder)).revision, 2);
});

test('a data directory of another member or token is refused, without advice to delete it', async (t) => {
  const founder = { ...settings(t), name: 'a' };
  await keep(founder);
  const refused = async (change: StartOptions, expected: RegExp) =>
    assert.rejects(keep({ ...founder, ...change }), (error: Error) => {
      assert.match(error.message, expected);
      assert.doesNotMatch(error.message, /empty/);
      return true;
    });
  await refused({ name: 'b' }, /belongs to member a, but .* as b\./);
  const initialClusterToken = 'another';
  await refused({ initialClusterToken }, /the token lockstep, but .* with another/);
});

test('a graceful shutdown saves a snapshot only if enough log has accumulated', async (t) => {
  const options = { ...settings(t), snapshotBytesMin: 8_000_000 };
  const snapshotsAfter = async (bytes: number): Promise<number> => {
    {
      await using member = await startMember(options);
      await using client = new Client({ endpoints: member.clientAddress });
      await client.put('key', 'v'.repeat(bytes));
    }
    return readdirSync(options.dataDir).filter((name) => name.endsWith('.snap')).length;
  };
  assert.deepEqual([await snapshotsAfter(500_000), await snapshotsAfter(600_000)], [1, 2]);
});

test('a graceful shutdown writes nothing into a directory that has lost its files', async (t) => {
  const options = { ...settings(t), snapshotBytesMin: 8_000_000 };
  {
    await using member = await startMember(options);
    await using client = new Client({ endpoints: member.clientAddress });
    await client.put('key', 'v'.repeat(1_100_000));
    for (const name of readdirSync(options.dataDir)) rmSync(join(options.dataDir, name));
  }
  assert.deepEqual(
    readdirSync(options.dataDir).filter((name) => name.startsWith('snapshot-')),
    [],
  );
});
