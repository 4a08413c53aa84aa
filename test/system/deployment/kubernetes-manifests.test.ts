/** The manifests for Kubernetes in `packaging`. `kubectl` reads them, but creates nothing. */
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { fileURLToPath } from 'node:url';
import { Client } from '@lockstep/client';
import { parseAllDocuments } from 'yaml';
import { FakeKubernetes } from '../../../recipes/reboot-coordinator/test/support/fake-kubernetes.ts';
import { releasedCommand } from '../../released/build.ts';
import { noHistory } from '../../released/history.ts';
import { run, write } from '../../support/processes/installed-package.ts';
import { lockstep, temporaryDirectory, until } from '../../support/processes/processes.ts';
import { planMembers, RealCluster } from '../../support/processes/real-cluster.ts';

const noKubectl =
  spawnSync('kubectl', ['help']).error === undefined
    ? false
    : "there is no kubectl; install Debian's package kubernetes-client";

const folder = fileURLToPath(new URL('../../../packaging/', import.meta.url));

function objectsOf(name: string) {
  const documents = parseAllDocuments(readFileSync(join(folder, name), 'utf8'));
  return documents.map((document) => document.toJS());
}

test('nodes can be drained without the loss of the majority of the members', () => {
  const objects = new Map(objectsOf('kubernetes.yaml').map((object) => [object.kind, object]));
  const { replicas, template } = objects.get('StatefulSet').spec;
  const { labels } = template.metadata;
  const budget = objects.get('PodDisruptionBudget').spec;
  assert.deepEqual(budget.selector, { matchLabels: labels });
  assert.ok(replicas - budget.maxUnavailable > replicas / 2);
  const byNode = template.spec.topologySpreadConstraints.find(
    ({ topologyKey }: { topologyKey: string }) => topologyKey === 'kubernetes.io/hostname',
  );
  assert.deepEqual(byNode, {
    maxSkew: 1,
    topologyKey: 'kubernetes.io/hostname',
    whenUnsatisfiable: 'DoNotSchedule',
    nodeTaintsPolicy: 'Honor',
    labelSelector: { matchLabels: labels },
  });
});

/**
 * Returns a pod's environment, with the certificate from the manual.
 * @param names further names for that certificate.
 */
async function podEnvironment(names = '') {
  const page = readFileSync(join(folder, '../docs/operate/containers.md'), 'utf8');
  const [command] = /^openssl req .*\n.*/m.exec(page);
  const secret = temporaryDirectory();
  const mount = 'mv peers.crt tls.crt && mv peers.key tls.key';
  await run('sh', ['-c', `${command}${names} && ${mount}`], { cwd: secret });
  const { spec } = objectsOf('kubernetes.yaml').find(({ kind }) => kind === 'StatefulSet');
  const fields: Record<string, string> = {
    'metadata.name': 'lockstep-1',
    'metadata.namespace': 'infra',
  };
  const variables: Record<string, string> = {
    LOCKSTEP_DEFAULT_LISTEN: '0.0.0.0:2379',
    LOCKSTEP_DEFAULT_PEER_LISTEN: '0.0.0.0:2380',
  };
  // Like the kubelet, expands only references to earlier variables.
  const expand = (text: string) =>
    text.replace(/\$\((\w+)\)/g, (all, name) => variables[name] ?? all);
  const [{ env, volumeMounts }] = spec.template.spec.containers;
  const { mountPath } = volumeMounts.find(
    ({ name }) => name === spec.template.spec.volumes[0].name,
  );
  for (const { name, value, valueFrom } of env) {
    assert.notEqual(valueFrom?.secretKeyRef?.optional, true, name);
    const text =
      value ?? (valueFrom.secretKeyRef ? 'secret' : fields[valueFrom.fieldRef.fieldPath]);
    variables[name] = expand(text).replace(mountPath, secret);
  }
  return { spec, variables };
}

test('a running cluster survives a rolling update to peer TLS, and the documented upgrade completes it', {
  skip: noHistory,
}, async (t) => {
  const { variables: all } = await podEnvironment(',IP:127.0.0.1');
  const pick = (pattern) =>
    Object.fromEntries(Object.entries(all).filter(([name]) => pattern.test(name)));
  const plans = await planMembers(3);
  const clusterWith = (variables) => {
    const cluster = new RealCluster(plans.map((plan) => ({ ...plan, variables })));
    t.after(() => cluster.kill());
    return cluster;
  };
  const [old, upgraded] = [clusterWith(pick(/PASSWORD/)), clusterWith(pick(/PASSWORD|_FILE$/))];
  await old.start(await releasedCommand());
  const auth = { name: 'root', password: 'secret' };
  await using client = new Client({ endpoints: old.endpoints, auth, callTimeoutMs: 30_000 });
  await client.put('a', '1');
  await old.member(2).stop();
  upgraded.member(2).start();
  await client.put('b', '2');
  await until(
    'the pod reports that it is not ready',
    async () =>
      (await fetch(`http://${plans[2].clientAddress}/readyz`).catch(() => ({}))).status === 503,
  );
  for (const member of [old.member(0), old.member(1), upgraded.member(2)]) await member.stop();
  await upgraded.start();
  assert.deepEqual(
    (await client.range({ prefix: '' })).kvs.map(({ value }) => value),
    ['1', '2'],
  );
});

test('a pod has valid settings, and advertises a name that resolves in other namespaces', async () => {
  const { spec, variables } = await podEnvironment();
  const { code, stdout, stderr } = await lockstep(['serve', '--check'], {
    variables,
    directory: temporaryDirectory(),
  });
  assert.deepEqual([code, stderr], [0, '']);
  assert.ok(stdout.includes(`http://lockstep-1.${spec.serviceName}.infra.svc:2379`), stdout);
});

for (const name of ['kubernetes.yaml', 'kubernetes-reboot-agent.yaml']) {
  test(`kubectl accepts ${name}`, { skip: noKubectl }, async (t) => {
    const kubernetes = new FakeKubernetes({
      name: 'worker-1',
      unschedulable: false,
      ready: 'True',
      bootId: 'boot-1',
      annotations: {},
    });
    const home = temporaryDirectory();
    write(home, { config: await kubernetes.start() });
    t.after(() => kubernetes.stop());
    const env = { ...process.env, HOME: home, KUBECONFIG: join(home, 'config') };
    const apply = ['apply', '--dry-run=client', '--validate=false', '--filename'];
    const { stdout } = await run('kubectl', [...apply, join(folder, name)], { env });
    const created = stdout.split('\n').filter((line) => line.endsWith(' created (dry run)'));
    assert.equal(created.length, objectsOf(name).length);
  });
}
