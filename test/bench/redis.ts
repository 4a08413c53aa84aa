import { spawnSync } from 'node:child_process';
import { freePorts } from '../support/network/ports.ts';
import { isListening, Server } from '../support/processes/server.ts';
import type { Cluster } from './model.ts';

export function hasRedis(): boolean {
  return spawnSync('redis-server', ['--version']).error === undefined;
}

/** Starts a single Redis server without persistence. */
export async function startRedis(): Promise<Pick<Cluster, 'endpoints' | 'stop'>> {
  const host = '127.0.0.1';
  const [port = 0] = await freePorts(1);
  const redis = new Server({
    name: 'Redis',
    address: `${host}:${port}`,
    executable: 'redis-server',
    args: ['--bind', host, '--port', String(port), '--save', ''],
    isReady: () => isListening({ port }),
  });
  try {
    await redis.run();
  } catch (error) {
    await redis.stop();
    throw error;
  }
  return { endpoints: [{ host, port }], stop: async () => void (await redis.stop()) };
}
