import assert from 'node:assert/strict';
import { mkdirSync, readdirSync, readFileSync, symlinkSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { Client } from '@lockstep/client';
import { TestAuthority } from '../../support/certificates.ts';
import { freePorts } from '../../support/network/ports.ts';
import { builtCommand } from '../../support/processes/built-command.ts';
import { lockstep, Program, temporaryDirectory } from '../../support/processes/processes.ts';
import {
  type MemberPlan,
  planMembers,
  serveArguments,
  smallFiles,
} from '../../support/processes/real-cluster.ts';

test("lockstep serve accepts etcd's flags and variables, and refuses etcd's data directory", async (t) => {
  const [plan] = await planMembers(1);
  assert.ok(plan !== undefined);
  const [port] = await freePorts(1);
  const other = `http://127.0.0.1:${port}`;
  const args = [
    ...['serve', '--name', 'x', '--data-dir', plan.dataDir, '--snapshot-count', '10000'],
    ...['--listen-client-urls', `${other},http://${plan.clientAddress}`, '--strict-reconfig-check'],
    ...['--advertise-client-urls', `http://${plan.clientAddress}`, '--pre-vote=true'],
    ...['--listen-peer-urls', `http://${plan.peerAddress}`, '--auto-compaction-retention=1'],
    ...['--initial-cluster', `x=http://${plan.peerAddress}`, ...smallFiles],
  ];
  const variables = { ETCD_INITIAL_ADVERTISE_PEER_URLS: `http://${plan.peerAddress}` };
  const program = new Program(args, { variables });
  t.after(() => program.kill('SIGKILL'));
  await program.serving;
  assert.match(
    program.stderr,
    /^lockstep: --snapshot-count has no effect: .*--snapshot-bytes-min$/m,
  );
  await using client = new Client({ endpoints: plan.clientAddress });
  await client.put('a', '1');
  assert.match((await lockstep(['get', 'a', '--endpoints', other])).stdout, /1/);

  const foreign = join(temporaryDirectory(), 'etcd');
  mkdirSync(join(foreign, 'member', 'wal'), { recursive: true });
  const refused = await lockstep(['serve'], { variables: { ETCD_DATA_DIR: foreign } });
  assert.equal(refused.code, 1);
  assert.match(refused.stderr, /is an etcd data directory \(it contains member\/wal\)/);
  assert.deepEqual(readdirSync(foreign), ['member']);
  const tls = await lockstep(['serve'], { variables: { ETCD_CLIENT_CERT_AUTH: 'true' } });
  assert.deepEqual(
    [tls.code, /ETCD_CLIENT_CERT_AUTH enables TLS, which requires --cert-file/.test(tls.stderr)],
    [1, true],
  );
});

test('lockstep serve listens on https URLs with the given certificates', async (t) => {
  const [plan] = await planMembers(1);
  assert.ok(plan !== undefined);
  const authority = new TestAuthority(t);
  const { certFile, keyFile } = authority.issue('x');
  const [client, peer] = [`https://${plan.clientAddress}`, `https://${plan.peerAddress}`];
  const [port, metricsPort] = await freePorts(2);
  const other = `https://127.0.0.1:${port}`;
  const metrics = `http://127.0.0.1:${metricsPort}`;
  const variables = {
    ETCD_NAME: 'x',
    ETCD_DATA_DIR: plan.dataDir,
    ETCD_INITIAL_CLUSTER: `x=${peer}`,
    ETCD_LISTEN_CLIENT_URLS: `${client},${other}`,
    ETCD_ADVERTISE_CLIENT_URLS: client,
    ETCD_LISTEN_PEER_URLS: peer,
    ETCD_INITIAL_ADVERTISE_PEER_URLS: peer,
    ETCD_PEER_CERT_FILE: certFile,
    ETCD_PEER_KEY_FILE: keyFile,
    ETCD_PEER_TRUSTED_CA_FILE: authority.caFile,
    ETCD_CERT_FILE: certFile,
    ETCD_LISTEN_METRICS_URLS: metrics,
  };
  const program = new Program(['serve', '--key-file', keyFile, ...smallFiles], { variables });
  t.after(() => program.kill('SIGKILL'));
  await program.serving;
  for (const at of [client, other]) {
    const put = ['put', 'a', '1', '--endpoints', at, '--cacert', authority.caFile];
    assert.equal((await lockstep(put)).code, 0);
  }
  // Probes of Kubernetes and Prometheus have no certificate.
  assert.equal((await fetch(`${metrics}/health?serializable=true`)).status, 200);
  assert.match(await (await fetch(`${metrics}/metrics`)).text(), /^etcd_server_has_leader 1$/m);

  const plaintext = await lockstep(['serve', '--listen-client-urls', client, '--data-dir', 'none']);
  assert.equal(plaintext.code, 1);
  assert.match(
    plaintext.stderr,
    /^lockstep: .*https:\/\/\S+ requires a certificate; set --cert-file/m,
  );
});

test('a link to the CLI named etcd starts a member', async () => {
  const directory = temporaryDirectory();
  const command = join(directory, 'etcd');
  symlinkSync(builtCommand, command);
  const { code, stdout } = await lockstep(['-name', 'x', '--check'], { command, directory });
  assert.equal(code, 0);
  assert.match(stdout, /^The settings are valid\. Member "x" would/);
  assert.match((await lockstep(['--version'], { command })).stdout, /^\d+\.\d+\.\d+$/m);
});

test('with --auto-tls and --peer-auto-tls, members create their certificates and keep them', async (t) => {
  const plans = await planMembers(3, [...smallFiles, '--auto-tls', '--peer-auto-tls']);
  const start = (plan: MemberPlan): Program => {
    const program = new Program(serveArguments(plan));
    t.after(() => program.kill('SIGKILL'));
    return program;
  };
  const programs = plans.map(start);
  await Promise.all(programs.map(({ serving }) => serving));
  const [first] = plans;
  const [running] = programs;
  assert.ok(first !== undefined && running !== undefined);
  const certFile = join(first.dataDir, 'fixtures', 'client', 'cert.pem');
  const certificate = readFileSync(certFile, 'utf8');
  const secure = ['--endpoints', `https://${first.clientAddress}`, '--cacert', certFile];
  // A write needs a quorum, so the members are connected.
  assert.equal((await lockstep(['put', 'a', '1', ...secure])).code, 0);
  assert.match(running.stderr, /peer connections are encrypted but not authenticated/);
  running.kill('SIGTERM');
  await running.ended();
  await start(first).serving;
  assert.equal(readFileSync(certFile, 'utf8'), certificate);
  assert.equal((await lockstep(['get', 'a', ...secure])).code, 0);

  const verified = ['--peer-auto-tls', '--peer-trusted-ca-file', certFile];
  const refused = await lockstep(['serve', '--data-dir', 'none', ...verified]);
  assert.equal(refused.code, 1);
  assert.match(refused.stderr, /--peer-trusted-ca-file cannot verify; use only one of them/);
});

test('no empty store begins in the directory of an etcd whose log is elsewhere', async () => {
  const dataDir = temporaryDirectory();
  mkdirSync(join(dataDir, 'member', 'snap'), { recursive: true });
  const refused = await lockstep(['serve', '--data-dir', dataDir, '--check']);
  assert.equal(refused.code, 1);
  assert.match(refused.stderr, /is an etcd data directory \(it contains member\/snap\)/);
});

test('a member starts beside the files of an etcd if it has its own data there', async (t) => {
  const [plan] = await planMembers(1);
  assert.ok(plan !== undefined);
  const args = ['serve', '--data-dir', plan.dataDir, '--listen', '127.0.0.1:0', ...smallFiles];
  const first = new Program(args);
  t.after(() => first.kill('SIGKILL'));
  await first.serving;
  for (const name of ['snap', 'wal'])
    mkdirSync(join(plan.dataDir, 'member', name), { recursive: true });
  const checked = await lockstep([...args, '--check']);
  assert.equal(checked.code, 0, checked.stderr);
});
