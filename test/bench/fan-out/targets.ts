/** The servers whose fan-out is compared, each with its own protocol. */
import { fork } from 'node:child_process';
import { once } from 'node:events';
import { post, startCluster } from '../clusters.ts';
import { comparedSystems } from '../compared-systems.ts';
import type { Endpoint } from '../model.ts';
import type { Options } from '../options.ts';
import { adopt } from '../processes.ts';

export interface Server {
  readonly endpoint: Endpoint;
  readonly pids: readonly number[];
  /** Writes the keys in one revision. */
  put(keys: readonly string[], value: string): Promise<unknown>;
  stop(): Promise<unknown>;
}

export interface Target {
  readonly name: string;
  readonly watch: { readonly path: string; readonly request: object };
  /** A write that nobody watches. */
  readonly bystander: { readonly path: string; readonly body: object };
  start(): Promise<Server>;
}

export const prefix = 'config/';
const bystander = { path: '/v3/kv/put', body: { key: btoa('other'), value: btoa('1') } };

const lockstepWatch = {
  path: '/v1/ws',
  request: { jsonrpc: '2.0', id: 1, method: 'watch.create', params: { prefix } },
};
const etcdWatch = {
  path: '/v3/watch',
  request: { create_request: { key: btoa(prefix), range_end: btoa('config0') } },
};

const broadcast: Target = {
  name: 'bare ws',
  watch: { path: '/', request: {} },
  bystander,
  async start() {
    const child = fork(new URL('./broadcast.ts', import.meta.url));
    adopt(child);
    const [{ port }] = await once(child, 'message');
    const endpoint = { host: '127.0.0.1', port };
    const eventOf = (key: string, value: string): object => ({
      type: 'put',
      kv: { key, value, createRevision: 1, modRevision: 1, version: 1 },
    });
    return {
      endpoint,
      pids: [child.pid ?? 0],
      put: (keys, value) =>
        post(endpoint, '/broadcast', { events: keys.map((key) => eventOf(key, value)) }),
      stop: async () => child.kill(),
    };
  },
};

export async function targetsOf(options: Options): Promise<Target[]> {
  const stores = (await comparedSystems(options)).map(
    ({ name, system }): Target => ({
      name,
      watch: name === 'etcd' ? etcdWatch : lockstepWatch,
      bystander,
      async start() {
        const { endpoints, pids, stop } = await startCluster(system, 1, options.dataRoot);
        const [endpoint] = endpoints;
        return { endpoint, pids, put: (keys, value) => system.put(endpoint, keys, value), stop };
      },
    }),
  );
  return [broadcast, ...stores];
}
