import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { Redis, type RedisOptions } from 'ioredis';
import { temporaryDirectory } from '../../../../test/support/processes/processes.ts';
import { isListening, Server } from '../../../../test/support/processes/server.ts';

const executable = '/usr/bin/redis-server';

/** The reason to skip tests that need a Redis server, or false. */
export const noRedis = existsSync(executable)
  ? false
  : `there is no ${executable}; Debian's package is redis-server`;

/** Debian's Redis on a Unix socket. It stores nothing on disk, so it is empty after a restart. */
export class RedisProcess extends Server {
  constructor() {
    const directory = temporaryDirectory();
    const path = join(directory, 'redis.sock');
    const args = [
      ...['--port', '0', '--unixsocket', path, '--dir', directory],
      ...['--save', '', '--appendonly', 'no', '--daemonize', 'no'],
    ];
    super({ name: 'Redis', address: path, executable, args, isReady: () => isListening({ path }) });
  }

  connect(options: RedisOptions = {}): Redis {
    const redis = new Redis({ path: this.address, ...options });
    // Clients report errors while the server is down.
    redis.on('error', () => {});
    return redis;
  }
}
