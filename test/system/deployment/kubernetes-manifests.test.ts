/** The manifests for Kubernetes in `packaging`. `kubectl` reads them, but creates nothing. */
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { fileURLToPath } from 'node:url';
import { parseAllDocuments } from 'yaml';
import { FakeKubernetes } from '../../../recipes/reboot-coordinator/test/support/fake-kubernetes.ts';
import { run, write } from '../../support/processes/installed-package.ts';
import { lockstep, temporaryDirectory } from '../../support/processes/processes.ts';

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

test('a pod has valid settings, and advertises a name that resolves in other namespaces', async () => {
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
  for (const { name, value, valueFrom } of spec.template.spec.containers[0].env) {
    if (valueFrom?.secretKeyRef?.optional) continue;
    variables[name] = expand(value ?? fields[valueFrom.fieldRef.fieldPath]);
  }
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
