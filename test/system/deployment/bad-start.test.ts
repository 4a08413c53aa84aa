import assert from 'node:assert/strict';
import { mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { describe, test } from 'node:test';
import { TestAuthority } from '../../support/certificates.ts';
import { freePorts } from '../../support/network/ports.ts';
import { lockstep, Program, temporaryDirectory } from '../../support/processes/processes.ts';
import {
  type MemberPlan,
  MemberProcess,
  planMembers,
  serveArguments,
} from '../../support/processes/real-cluster.ts';

/** Runs a command that must exit with code 1. Returns its error output. */
async function refusal(args: readonly string[]): Promise<string> {
  const { code, stdout, stderr } = await lockstep(args);
  assert.equal(code, 1, `exit code ${code}, output: ${stderr}${stdout}`);
  assert.doesNotMatch(
    stdout,
    /serving clients/,
    'the output must not claim that the member serves',
  );
  // Users must not get a stack trace.
  assert.doesNotMatch(stderr, /\n\s+at |node:internal/, stderr);
  return stderr;
}

async function oneMember(): Promise<MemberPlan> {
  const [plan] = await planMembers(1);
  assert(plan !== undefined);
  return plan;
}

function serve(plan: MemberPlan): Promise<string> {
  return refusal(serveArguments(plan));
}

describe('a member that cannot start prints the reason and exits with 1', {
  concurrency: 3,
}, () => {
  test('if another member uses its client port, peer port or data directory', async (t) => {
    const member = new MemberProcess(await oneMember());
    t.after(() => member.kill());
    member.start();
    await member.ready();
    const { clientAddress, peerAddress, dataDir } = member.plan;
    const other = await oneMember();

    const sameClient = await serve({ ...other, clientAddress });
    assert.match(sameClient, new RegExp(`${clientAddress}.*(in use|has the port).*--listen`));

    const sameInitial = other.initialCluster.replace(other.peerAddress, peerAddress);
    const samePeer = await serve({ ...other, peerAddress, initialCluster: sameInitial });
    assert.match(samePeer, new RegExp(`${peerAddress}.*in use.*--peer-listen`));

    const sameDirectory = await serve({ ...other, dataDir });
    const { pid } = member.program;
    assert.match(
      sameDirectory,
      new RegExp(`${dataDir} is in use by another member \\(process ${pid}\\)`),
    );

    assert.equal((await member.stop()).code, 0, 'the running member is unaffected');
  });

  test("if its data directory has another cluster token, another member's identity or a newer format", async (t) => {
    const plan = await oneMember();
    const member = new MemberProcess(plan);
    t.after(() => member.kill());
    member.start();
    await member.ready();
    assert.equal((await member.stop()).code, 0);

    const flags = [...plan.flags, '--initial-cluster-token', 'another'];
    assert.match(
      await serve({ ...plan, flags }),
      /the token lockstep, but .* with another\. Use --initial-cluster-token/,
    );

    const trio = await planMembers(3);
    const [first, second] = trio;
    assert(first !== undefined && second !== undefined);
    const founder = new MemberProcess(first);
    t.after(() => founder.kill());
    founder.start();
    await founder.program.serving;
    assert.equal((await founder.stop()).code, 0);
    assert.match(
      await serve({ ...second, dataDir: first.dataDir }),
      /belongs to member .*, but this member was started as /,
    );

    const identity = join(plan.dataDir, 'identity.json');
    const content = readFileSync(identity, 'utf8');
    writeFileSync(identity, content.replace(/"format": \d+/, '"format": 99'));
    assert.match(
      await serve(plan),
      /written by a newer version of Lockstep \(format 99; .* up to \d+\)/,
    );

    writeFileSync(identity, content.replace(/"name": "a"/, '"name": "b"'));
    assert.match(await serve(plan), /identity\.json is corrupt or has been edited/);

    writeFileSync(identity, content);
    member.start();
    await member.ready();
  });

  test('if its data directory cannot be written', async () => {
    const plan = await oneMember();
    // Even root cannot create a directory in /sys.
    const readOnly = await serve({ ...plan, dataDir: '/sys/lockstep-test' });
    assert.match(
      readOnly,
      /cannot use the data directory \/sys\/lockstep-test \((EPERM|EACCES|EROFS)\): .*choose another/,
    );

    const file = join(temporaryDirectory(), 'file');
    writeFileSync(file, 'here first');
    assert.match(await serve({ ...plan, dataDir: file }), /is a file, not a directory/);
    assert.equal(readFileSync(file, 'utf8'), 'here first');
  });

  test("if its data directory has a member's files but no identity", async () => {
    const plan = await oneMember();
    mkdirSync(plan.dataDir, { recursive: true });
    writeFileSync(join(plan.dataDir, 'wal-0000000000000001.log'), '');
    assert.match(await serve(plan), /contains member data .* but identity\.json is missing/);
  });

  test('if a flag, command or setting is unknown, and suggests the closest valid name', async () => {
    const config = join(temporaryDirectory(), 'lockstep.yaml');
    writeFileSync(config, `data_dir: ${dirname(config)}\n`);
    const [flag, command, setting, value] = await Promise.all([
      refusal(['serve', '--data-dri', 'x']),
      refusal(['serv']),
      refusal(['serve', '--config', config]),
      refusal(['serve', '--wal-segment-bytes', '65537']),
    ]);
    assert.match(flag, /unknown option .*--data-dri.*\n.*--data-dir/);
    assert.match(command, /unknown command 'serv'[\s\S]*serve/);
    assert.match(setting, /lockstep\.yaml is invalid: there is no setting "data_dir"/);
    assert.match(setting, /did you mean "data-dir"\?/);
    assert.match(value, /--wal-segment-bytes must be a multiple of 8/);
  });
});

test('serve --check refuses what a start would refuse, without changing a file', async () => {
  const directory = temporaryDirectory();
  const file = join(directory, 'file');
  writeFileSync(file, 'text');
  mkdirSync(join(directory, 'etcd', 'member', 'wal'), { recursive: true });
  const [certificate, token, dataDir, above, ofEtcd] = await Promise.all(
    [
      ['--cert-file', file, '--key-file', file],
      ['--auth-token', `jwt,sign-method=RS256,priv-key=${file}`],
      ['--data-dir', file],
      ['--data-dir', join(file, 'data')],
      ['--data-dir', join(directory, 'etcd')],
    ].map((flags) => refusal(['serve', '--data-dir', directory, ...flags, '--check'])),
  );
  assert.match(certificate ?? '', /file does not contain a certificate/);
  assert.match(token ?? '', /--auth-token: /);
  for (const text of [dataDir, above])
    assert.match(text ?? '', /one of its parents is a file, not a dir/);
  assert.match(ofEtcd ?? '', /is an etcd data directory/);
  assert.deepEqual(readdirSync(directory), ['etcd', 'file']);
});

test('serve --check warns if others will refuse the certificate of the member', async (t) => {
  const { certFile, keyFile } = new TestAuthority(t).issue('a', { hosts: ['a.example'] });
  const flags = [
    '--cert-file',
    certFile,
    '--key-file',
    keyFile,
    '--data-dir',
    temporaryDirectory(),
  ];
  const check = (host: string) =>
    lockstep(['serve', ...flags, '--advertise', `${host}:2379`, '--check']);
  assert.deepEqual((await check('a.example')).stderr, '');
  const { code, stderr } = await check('10.9.9.9');
  assert.equal(code, 0);
  assert.match(
    stderr,
    /a\.pem is valid for DNS:a\.example but not for the advertised host 10\.9\.9\.9/,
  );
});

test('a member that is waiting to join a cluster stops immediately on SIGTERM', async () => {
  const [listen, peerListen, unusedAddress] = (await freePorts(3)).map(
    (port) => `127.0.0.1:${port}`,
  );
  assert(listen !== undefined && peerListen !== undefined && unusedAddress !== undefined);
  const program = new Program([
    ...['serve', '--listen', listen, '--peer-listen', peerListen, '--join', unusedAddress],
    ...['--data-dir', temporaryDirectory()],
  ]);
  await program.said(/"event":"joining"/);
  program.kill('SIGTERM');
  // Without the signal the member would try to join for 20 s.
  assert.deepEqual(await program.ended(10_000), { code: 0, signal: null });
});
