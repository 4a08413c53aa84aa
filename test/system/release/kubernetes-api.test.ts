/**
 * The manifest of the agents with a real API server, which stores its objects in Lockstep. The test
 * plays the kubelets.
 */
import assert from 'node:assert/strict';
import { generateKeyPairSync } from 'node:crypto';
import { chmodSync, existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { parseAllDocuments } from 'yaml';
import { freePorts } from '../../support/network/ports.ts';
import { builtCommand } from '../../support/processes/built-command.ts';
import { run, write } from '../../support/processes/installed-package.ts';
import { lockstep, Program, temporaryDirectory, until } from '../../support/processes/processes.ts';
import { startCluster } from '../../support/processes/real-cluster.ts';
import { Server } from '../../support/processes/server.ts';
import { hasMicromamba, installFromCondaForge } from '../support/conda-forge.ts';

const root = join(import.meta.dirname, '../../..');
const manifest = join(root, 'packaging/kubernetes-reboot-agent.yaml');
const scripts = join(root, 'recipes/reboot-coordinator/kubernetes');
const bootID = readFileSync('/proc/sys/kernel/random/boot_id', 'utf8').trim();
const withinMs = 120_000;

async function startApiServer(t: TestContext, etcd: string) {
  const executable = await installFromCondaForge('kubernetes-server', '1.34.3', 'kube-apiserver');
  const directory = temporaryDirectory();
  const [port] = await freePorts(1);
  const { privateKey } = generateKeyPairSync('rsa', { modulusLength: 2048 });
  const key = String(privateKey.export({ type: 'pkcs1', format: 'pem' }));
  write(directory, { key, tokens: 'admin,admin,1,system:masters' });
  const configFor = (token: string): string => {
    const path = join(temporaryDirectory(), 'config');
    const cluster = {
      server: `https://127.0.0.1:${port}`,
      'certificate-authority': join(directory, 'apiserver.crt'),
    };
    const config = {
      clusters: [{ name: 'own', cluster }],
      users: [{ name: 'own', user: { token } }],
      contexts: [{ name: 'own', context: { cluster: 'own', user: 'own' } }],
      'current-context': 'own',
    };
    write(join(path, '..'), { config: JSON.stringify(config) });
    return path;
  };
  const env = { ...process.env, HOME: directory, KUBECONFIG: configFor('admin') };
  const kubectl = async (...words: string[]) =>
    (await run('kubectl', words, { env, cwd: directory })).stdout;
  const server = new Server({
    name: 'kube-apiserver',
    address: `127.0.0.1:${port}`,
    executable,
    directory,
    args: [
      ...[
        `--etcd-servers=http://${etcd}`,
        // No controller runs that would remove the taint of a new node.
        '--disable-admission-plugins=TaintNodesByCondition',
        '--bind-address=127.0.0.1',
        `--secure-port=${port}`,
        '--cert-dir=.',
      ],
      ...['--advertise-address=192.0.2.1', '--endpoint-reconciler-type=none', '--allow-privileged'],
      ...['--token-auth-file=tokens', '--authorization-mode=RBAC', '--service-account-issuer=test'],
      ...['--service-account-key-file=key', '--service-account-signing-key-file=key'],
    ],
    isReady: async () => (await kubectl('get', 'namespace', 'default')) !== '',
  });
  t.after(() => server.kill());
  await server.run();
  const setReady = (node: string, status: string) => {
    const patch = { status: { nodeInfo: { bootID }, conditions: [{ type: 'Ready', status }] } };
    return kubectl(
      'patch',
      'node',
      node,
      '--subresource=status',
      '--type=merge',
      '--patch',
      JSON.stringify(patch),
    );
  };
  const addNode = async (name: string) => {
    write(directory, {
      node: JSON.stringify({ apiVersion: 'v1', kind: 'Node', metadata: { name } }),
    });
    await kubectl('create', '--filename', 'node');
    await setReady(name, 'True');
  };
  const configOf = async (account: string) =>
    configFor((await kubectl('create', 'token', account)).trim());
  return { kubectl, setReady, addNode, configOf };
}

/** Runs a program of the image. Programs of the node are those of an empty directory. */
function startPod(t: TestContext, words: readonly string[], variables: Record<string, string>) {
  const directory = temporaryDirectory();
  const id = Buffer.from((variables.NODE_NAME ?? '').padEnd(16)).toString('hex');
  const programs = {
    'bin/nsenter': '#!/bin/sh\n[ "$5" = true ]',
    'bin/lockstep': `#!/bin/sh\nexec ${process.execPath} ${builtCommand} "$@"`,
  };
  write(directory, {
    ...programs,
    'node/etc/machine-id': id,
    'node/proc/sys/kernel/random/boot_id': 'boot-1',
  });
  for (const name of Object.keys(programs)) chmodSync(join(directory, name), 0o755);
  const [executable = '', ...args] = words;
  const PATH = `${directory}/bin:${scripts}:${process.env.PATH}`;
  const program = new Program(args, {
    executable,
    directory,
    variables: { ...variables, HOME: directory, PATH },
  });
  const stop = () => {
    program.kill('SIGTERM');
    return program.ended();
  };
  t.after(stop);
  const needReboot = () => write(directory, { 'node/run/reboot-required': '' });
  return { program, stop, needReboot, hasRebooted: () => existsSync(join(directory, 'went')) };
}

test('a node waits while another is not Ready or cordoned, and goes when that node is deleted', {
  skip: !hasMicromamba && 'needs micromamba',
  timeout: 5 * withinMs,
}, async (t) => {
  const { endpoints } = await startCluster(t, 1);
  const { kubectl, setReady, addNode, configOf } = await startApiServer(t, endpoints[0] ?? '');
  for (const file of [join(root, 'packaging/kubernetes.yaml'), manifest]) {
    await kubectl('apply', '--validate=strict', '--warnings-as-errors', '--filename', file);
  }
  const variables = { LOCKSTEP_ENDPOINTS: endpoints.join(',') };
  const reboot = async (...words: string[]) =>
    (await lockstep(['reboot', ...words], { variables })).stdout;
  await reboot('groups', 'set', 'workers', '--limit', '1', '--soak', '1s', '--no-canary');
  const objects = parseAllDocuments(readFileSync(manifest, 'utf8')).map((one) => one.toJS());
  const podOf = (kind: string) => objects.find((one) => one.kind === kind).spec.template.spec;
  const agent = podOf('DaemonSet');
  const KUBECONFIG = await configOf(agent.serviceAccountName);
  const pretence = [
    '--root',
    'node',
    '--state-dir',
    'state',
    '--poll',
    '2s',
    '--reboot-command',
    'touch went',
  ];
  const start = async (NODE_NAME: string) => {
    await addNode(NODE_NAME);
    const words = ['kubernetes-agent.sh', ...agent.containers[0].args, ...pretence];
    return startPod(t, words, { ...variables, KUBECONFIG, NODE_NAME });
  };
  const [first, second, third] = [await start('n1'), await start('n2'), await start('n3')];
  const server = podOf('Deployment');
  const departures = startPod(t, [...server.containers[1].command, '2'], {
    ...variables,
    KUBECONFIG: await configOf(server.serviceAccountName),
  });
  const describe = () =>
    [first, second, third, departures].map(({ program }) => program.describe()).join('\n');
  const shows = (pattern: RegExp, ...words: string[]) =>
    until(`status shows ${pattern}`, async () => pattern.test(await reboot('status', ...words)), {
      withinMs,
      describe,
    });
  await shows(/workers: 0 of 1 slots in use, 3 hosts/);

  await setReady('n2', 'Unknown');
  first.needReboot();
  await shows(/^ +n2 is failing its checks$/m, 'n1');
  await shows(/node n2 is not Ready/, 'n2');
  await kubectl('cordon', 'n3');
  await setReady('n2', 'True');
  await shows(/^ +n3 is failing its checks$/m, 'n1');
  await shows(/node n3 was cordoned by someone else/, 'n3');
  await third.stop();
  await shows(/is not responding/, 'n3');
  assert.equal(first.hasRebooted(), false);
  assert.doesNotMatch(await reboot('history'), /granted|decommissioned/);

  await kubectl('delete', 'node', 'n3');
  await until('the first node reboots', first.hasRebooted, { withinMs, describe });
  assert.match(await reboot('history'), /decommissioned {2}workers\/n3 .*node n3 was deleted/);
  assert.equal(
    await kubectl('get', 'node', 'n1', '--output', 'jsonpath={.spec.unschedulable}'),
    'true',
  );
});
