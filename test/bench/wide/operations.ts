/** Backups, TLS and logins. */
import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { concurrently } from '../concurrently.ts';
import { removeDirectory, scratchDirectory } from '../processes.ts';
import { etcdRange, jsonPost, numberedKey } from './driver.ts';
import { counted, type Operation, type Stage } from './stage.ts';
import { repeatedly, type Subject, timeProgram } from './subject.ts';

export async function timeBackups(stage: Stage, dataRoot: string): Promise<void> {
  const directory = scratchDirectory(dataRoot);
  const file = join(directory, 'backup');
  const after = async () => rmSync(file);
  const words = ['snapshot', 'save', file];
  const etcdctl: Operation = ({ address }) =>
    timeProgram(['etcdctl', '--endpoints', address, ...words]);
  for (const count of [100, 1_000_000]) {
    for (const subject of stage.all) await subject.load('saved/', count);
    const name = `backup, ${counted(count, 'keys')}`;
    await stage.row(
      name,
      'etcdctl',
      etcdctl,
      { name: 'etcd', run: etcdctl, isEtcd: true },
      { after },
    );
    await stage.feature(name, { words }, { after });
  }
  removeDirectory(directory);
}

/** Needs members with TLS. */
export async function timeSecurity(stage: Stage): Promise<void> {
  const key = numberedKey('app/', 0);
  const getV3 = jsonPost('/v3/kv/range', { key: btoa(key) });
  const getV1 = { method: 'GET', path: `/v1/kv/${key}` };
  for (const subject of stage.all) await subject.load('app/', 10_000);
  await stage.feature('TLS handshake and get', {
    go: (subject) => subject.goRepeatedly({ op: 'connect', key }),
    v3: (subject) => subject.http(getV3, 256, { fresh: true }),
    v1: (subject) => subject.http(getV1, 256, { fresh: true }),
    library: (subject) =>
      repeatedly(async () => {
        await using client = subject.connect();
        await client.get(key);
      }),
  });
  await stage.feature('range over TLS, 10,000 keys', {
    go: (subject) => subject.goRepeatedly({ op: 'range', mode: 'all', key: 'app/', want: 10_000 }),
  });

  const login = { user: 'app', password: 'app-secret' };
  for (const subject of stage.all) await enableAuth(subject);
  const auth = { name: login.user, password: login.password };
  const clients = new Map(stage.locksteps.map((subject) => [subject, subject.connect({ auth })]));
  await stage.feature('1,000 gets with a password, 32 at a time', {
    go: (subject) => subject.goRepeatedly({ op: 'gets', key, n: 1_000, conc: 32, ...login }),
    library: (one) =>
      repeatedly(() => concurrently(1_000, 32, async () => clients.get(one)?.get(key))),
  });
  await stage.feature('connect, log in and get', {
    go: (subject) => subject.goRepeatedly({ op: 'connect', key, ...login }),
  });
}

async function enableAuth(subject: Subject): Promise<void> {
  const permission = { permType: 'READ', ...etcdRange('app/') };
  const requests = [
    ...['root', 'app'].flatMap((name) => [
      jsonPost('/v3/auth/user/add', { name, password: `${name}-secret` }),
      jsonPost('/v3/auth/role/add', { name }),
      jsonPost('/v3/auth/user/grant', { user: name, role: name }),
    ]),
    jsonPost('/v3/auth/role/grant', { name: 'app', perm: permission }),
    jsonPost('/v3/auth/enable', {}),
  ];
  await subject.go({ op: 'http', requests });
}
