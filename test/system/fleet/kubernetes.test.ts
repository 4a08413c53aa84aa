/** The drain commands for Kubernetes nodes, with the real `kubectl`. */
import assert from 'node:assert/strict';
import { type ChildProcess, spawn, spawnSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import { once } from 'node:events';
import { chmodSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, type TestContext, test } from 'node:test';
import { fileURLToPath } from 'node:url';
import { Client } from '@lockstep/client';
import { type HostState, Operator } from '@lockstep/reboot-coordinator';
import { FleetKeys } from '@lockstep/reboot-coordinator/internal/policy';
import { FakeKubernetes } from '../../../recipes/reboot-coordinator/test/support/fake-kubernetes.ts';
import { builtCommand } from '../../support/processes/built-command.ts';
import { run, write } from '../../support/processes/installed-package.ts';
import { atExit, Program, temporaryDirectory, until } from '../../support/processes/processes.ts';
import { startCluster } from '../../support/processes/real-cluster.ts';

const noKubectl =
  spawnSync('kubectl', ['help']).error === undefined
    ? false
    : "there is no kubectl; install Debian's package kubernetes-client";

const noJq = spawnSync('jq', ['--version']).error === undefined ? false : 'there is no jq';

const folder = new URL('../../../recipes/reboot-coordinator/kubernetes/', import.meta.url);
const drain = fileURLToPath(new URL('kubernetes-drain.sh', folder));
const undrain = fileURLToPath(new URL('kubernetes-undrain.sh', folder));
const check = fileURLToPath(new URL('kubernetes-check.sh', folder));

const bootId = readFileSync('/proc/sys/kernel/random/boot_id', 'utf8').trim();

interface Scene {
  readonly kubernetes: FakeKubernetes;
  /** The environment of the commands. */
  readonly variables: Readonly<Record<string, string>>;
  /** Runs a command; rejects with its code and stderr if it fails. */
  readonly command: (path: string, ...options: readonly string[]) => Promise<unknown>;
}

async function startNode(
  t: TestContext,
  settings: Readonly<Record<string, string>> = {},
): Promise<Scene> {
  const kubernetes = new FakeKubernetes({
    name: 'worker-1',
    unschedulable: false,
    ready: 'True',
    bootId,
    annotations: {},
  });
  kubernetes.pods = [{ name: 'web-1' }, { name: 'proxy-1', owner: 'DaemonSet' }];
  const config = await kubernetes.start();
  t.after(() => kubernetes.stop());
  const home = temporaryDirectory();
  write(home, { config });
  const own = { KUBECONFIG: join(home, 'config'), HOME: home, NODE_NAME: 'worker-1' };
  const variables = { ...own, ...settings };
  const env = { ...process.env, ...variables };
  return { kubernetes, variables, command: (path, ...options) => run(path, options, { env }) };
}

describe('the drain commands for Kubernetes', { skip: noKubectl, concurrency: true }, () => {
  test('evict the pods, cordon and uncordon the node, also if they run twice', async (t) => {
    const { kubernetes, command } = await startNode(t);
    const { node } = kubernetes;
    for (const _ of ['first', 'second']) {
      await command(drain);
      assert.equal(node.unschedulable, true);
      assert.deepEqual(
        kubernetes.pods.map(({ name }) => name),
        ['proxy-1'],
      );
    }
    for (const _ of ['first', 'second']) {
      await command(undrain);
      assert.deepEqual([node.unschedulable, node.annotations], [false, {}]);
    }
  });

  test('wait until the node is ready, with a status from the present boot', async (t) => {
    const { kubernetes, command } = await startNode(t);
    const { node } = kubernetes;
    await command(drain);
    node.bootId = 'before';
    const undraining = command(undrain);
    const staysCordoned = async (): Promise<void> => {
      const reads = kubernetes.nodeReads;
      // The first of these reads may have begun before the last change of the status.
      await until('the command reads the status twice', () => kubernetes.nodeReads > reads + 1);
      assert.equal(node.unschedulable, true);
    };
    await staysCordoned();
    Object.assign(node, { bootId, ready: 'False' });
    await staysCordoned();
    node.ready = 'True';
    await undraining;
    assert.equal(node.unschedulable, false);
  });

  test('name all pods that remain, and uncordon the node', async (t) => {
    const { kubernetes, command } = await startNode(t);
    kubernetes.pods = [
      { name: 'web-1' },
      ...['db-0', 'db-1'].map((name) => ({ name, isProtected: true })),
      ...['job-0', 'job-1'].map((name) => ({ name, neverEnds: true })),
    ];
    await assert.rejects(command(drain, '--timeout=1s'), ({ code, stderr }) => {
      assert.equal(code, 1);
      assert.match(stderr, /^.*pods shop\/db-\d, shop\/db-\d: .* disruption budget\.$/m);
      assert.match(stderr, /job-0/);
      assert.match(stderr, /job-1/);
      assert.doesNotMatch(stderr, /web-1/);
      // The agent reports the first 500 characters.
      assert.ok(stderr.length < 500, stderr);
      return true;
    });
    assert.equal(kubernetes.node.unschedulable, true);
    await command(undrain);
    assert.equal(kubernetes.node.unschedulable, false);
  });

  test('leave a node cordoned that an administrator has cordoned', async (t) => {
    const { kubernetes, command } = await startNode(t);
    kubernetes.node.unschedulable = true;
    for (const path of [drain, drain, undrain, undrain]) await command(path);
    assert.equal(kubernetes.node.unschedulable, true);
    assert.equal(kubernetes.pods.length, 1);
  });

  test('leave a node cordoned whose annotation an administrator removes during the reboot', async (t) => {
    const { kubernetes, variables, command } = await startNode(t);
    await command(drain);
    const env = { ...process.env, ...variables };
    await run('kubectl', ['annotate', 'node', 'worker-1', 'lockstep/drained-'], { env });
    for (const path of [undrain, drain, undrain]) await command(path);
    assert.equal(kubernetes.node.unschedulable, true);
  });

  test('count a node as down that has a taint for a state, or is drained without the agent', async (t) => {
    const { kubernetes, variables, command } = await startNode(t);
    const { node } = kubernetes;
    node.taints = ['node-role.kubernetes.io/control-plane', 'node.kubernetes.io/lifecycle'];
    await command(check);
    for (const taint of [
      'node.kubernetes.io/network-unavailable',
      'node.cilium.io/agent-not-ready',
    ]) {
      node.taints = ['dedicated', taint];
      await assert.rejects(command(check), {
        code: 1,
        stderr: new RegExp(`has the taint ${taint}`),
      });
    }
    Object.assign(node, {
      unschedulable: true,
      annotations: { 'lockstep/drained': 'true' },
      taints: ['node.kubernetes.io/unschedulable'],
    });
    await assert.rejects(command(check), { code: 1, stderr: /is still drained/ });
    await run(check, [], { env: { ...process.env, ...variables, LOCKSTEP_DRAINED: '1' } });
  });

  test('fail if somebody uncordons the node during the drain', async (t) => {
    const { kubernetes, command } = await startNode(t);
    kubernetes.pods = [{ name: 'job-0', neverEnds: true }];
    const draining = command(drain);
    // `kubectl drain` cordons the node once more, before it lists the pods.
    await until('the pod is evicted', () => kubernetes.evictions.length > 0);
    kubernetes.node.unschedulable = false;
    kubernetes.pods = [];
    await assert.rejects(draining, { code: 1, stderr: /uncordoned node worker-1/ });
  });

  test('drain the node if a pod moves to another node before its eviction', async (t) => {
    const { kubernetes, command } = await startNode(t);
    kubernetes.pods = [{ name: 'web-1' }, { name: 'db-0', moves: true }];
    await command(drain);
    assert.deepEqual(kubernetes.pods, []);
  });

  test('fail if the API server does not answer', async (t) => {
    const { kubernetes, command } = await startNode(t);
    kubernetes.answers = false;
    await assert.rejects(command(drain), { code: 1, stderr: /^Unable to connect to the server/ });
  });

  test('name the missing kubeconfig', async (t) => {
    const { command } = await startNode(t, { KUBECONFIG: '/missing/kubelet.conf' });
    const stderr = /^cannot read the kubeconfig \/missing\/kubelet\.conf/;
    await assert.rejects(command(drain), { code: 1, stderr });
  });

  test('work with the reboot agent', async (t) => {
    const { kubernetes, variables } = await startNode(t);
    const { node } = kubernetes;
    const cluster = await startCluster(t, 1);
    const client = new Client({ endpoints: cluster.endpoints });
    t.after(() => client.close());
    const operator = new Operator(client, { by: 'test' });
    await operator.setGroup('workers', { limit: { count: 1 }, soakMs: 0 });

    const host = temporaryDirectory();
    write(host, { 'boot-id': 'boot-1', need: 'a new kernel' });
    const start = (): Program =>
      new Program(
        [
          ...['reboot', 'agent', '--group', 'workers', '--id', 'worker-1', '--state-dir', 'state'],
          ...['--boot-id-file', 'boot-id', '--source', `file:${join(host, 'need')}`],
          ...['--drain', drain, '--undrain', undrain, '--poll', '100ms'],
          ...['--reboot-command', 'rm need; echo boot-2 > boot-id'],
        ],
        {
          directory: host,
          variables: { ...variables, LOCKSTEP_ENDPOINTS: cluster.endpoints.join(',') },
        },
      );
    const untilState = (agent: Program, state: HostState): Promise<unknown> =>
      until(
        `the host is ${state}`,
        async () => (await operator.status()).hosts[0]?.state === state,
        { describe: () => agent.describe() },
      );

    // After the reboot, the API server has the old status of the node until the kubelet runs.
    node.bootId = 'before';
    const before = start();
    await until(
      'the host went down',
      () => readFileSync(join(host, 'boot-id'), 'utf8') === 'boot-2\n',
      { describe: () => before.describe() },
    );
    assert.deepEqual([node.unschedulable, kubernetes.pods.length], [true, 1]);
    before.kill('SIGTERM');
    await before.ended();

    const after = start();
    await untilState(after, 'verifying');
    assert.equal(node.unschedulable, true);
    node.bootId = bootId;
    await untilState(after, 'done');
    assert.equal(node.unschedulable, false);
    after.kill('SIGTERM');
    assert.equal((await after.ended()).code, 0, after.describe());
  });

  test('remove a deleted node, but not while its reboot may still fail', {
    skip: noJq,
  }, async (t) => {
    const { variables } = await startNode(t);
    const { endpoints } = await startCluster(t, 1);
    const client = new Client({ endpoints });
    t.after(() => client.close());
    const cluster = createHash('sha256').digest('hex').slice(0, 12);
    const at = Date.now();
    const slot = {
      request: { at, reason: 'a kernel', isAsking: true },
      grant: { id: '1', at, startBy: at },
    };
    const late = { overdueIn: 'rebooting', failure: { at, reason: 'not back in time' } };
    const records = [
      { id: 'a', state: 'rebooting', ...slot },
      { id: 'b', state: 'verifying', ...slot },
      { id: 'c', state: 'overdue', ...slot, ...late },
      { id: 'd', state: 'idle' },
    ];
    for (const record of records) {
      const labels = { 'kubernetes-cluster': cluster, 'kubernetes-node': record.id };
      const whole = { ...record, group: 'workers', via: 'agent', since: at, labels };
      await client.put(new FleetKeys().host(record.id), JSON.stringify(whole));
    }
    // "sleep" ends the script after its first round.
    const programs = temporaryDirectory();
    const scripts = {
      lockstep: `#!/bin/sh\nexec "${process.execPath}" "${builtCommand}" "$@"`,
      sleep: '#!/bin/sh\nexit 7',
    };
    write(programs, scripts);
    for (const name of Object.keys(scripts)) chmodSync(join(programs, name), 0o755);
    const env = {
      ...variables,
      LOCKSTEP_ENDPOINTS: endpoints.join(','),
      PATH: `${programs}:${process.env.PATH}`,
      TMPDIR: programs,
    };
    const departures = fileURLToPath(new URL('kubernetes-departures.sh', folder));
    await assert.rejects(run(departures, [], { env }), { code: 7 });
    const { hosts } = await new Operator(client, { by: 'test' }).status();
    assert.deepEqual(
      hosts.map(({ id }) => id),
      ['a', 'b'],
    );
  });

  test('work in a pod on each node', async (t) => {
    const { kubernetes, variables } = await startNode(t);
    const { node } = kubernetes;
    const cluster = await startCluster(t, 1);
    const client = new Client({ endpoints: cluster.endpoints });
    t.after(() => client.close());
    const operator = new Operator(client, { by: 'test' });
    await operator.setGroup('workers', { limit: { count: 1 }, soakMs: 0 });

    // "nsenter" runs the programs of this node, whose files are in "files".
    const host = temporaryDirectory();
    const files = {
      'files/etc/machine-id': '0123456789abcdef0123456789abcdef',
      'files/proc/sys/kernel/random/boot_id': 'boot-1',
      'files/run/reboot-required': '',
      'node/systemctl': `#!/bin/sh
case $1 in reboot) ;; *) exit 1 ;; esac
rm ${host}/files/run/reboot-required
echo boot-2 >${host}/files/proc/sys/kernel/random/boot_id`,
      'node/systemd-inhibit': '#!/bin/sh',
      'node/who': '#!/bin/sh',
      'pod/nsenter': `#!/bin/sh
shift 4
PATH=${host}/node:/usr/bin:/bin exec "$@"`,
      'pod/lockstep': `#!/bin/sh
exec ${process.execPath} ${builtCommand} "$@"`,
    };
    write(host, files);
    for (const name of Object.keys(files)) chmodSync(join(host, name), 0o755);
    const env = {
      ...process.env,
      ...variables,
      PATH: `${host}/pod:${fileURLToPath(folder)}:${process.env.PATH}`,
      LOCKSTEP_ENDPOINTS: cluster.endpoints.join(','),
    };
    const own = ['--group', 'workers', '--root', join(host, 'files'), '--state-dir', 'state'];
    const start = (): ChildProcess => {
      const options = ['--poll', '100ms', '--user-grace', '1s', ...own];
      const child = spawn('kubernetes-agent.sh', options, { env, cwd: host, stdio: 'inherit' });
      atExit(() => child.kill('SIGKILL'));
      return child;
    };
    const before = start();
    const bootIdFile = join(host, 'files/proc/sys/kernel/random/boot_id');
    await until('the node went down', () => readFileSync(bootIdFile, 'utf8') === 'boot-2\n');
    assert.deepEqual([node.unschedulable, kubernetes.pods.length], [true, 1]);
    before.kill('SIGTERM');
    await once(before, 'exit');

    const after = start();
    await until('the node is back', async () => {
      const [found] = (await operator.status()).hosts;
      return found?.name === 'worker-1' && found.state === 'done';
    });
    assert.equal(node.unschedulable, false);
    after.kill('SIGTERM');
    assert.deepEqual(await once(after, 'exit'), [0, null]);
  });
});
