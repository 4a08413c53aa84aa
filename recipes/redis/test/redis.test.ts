import IORedisMock from 'ioredis-mock';
import type { RedisKind } from './support/redis.ts';
import { fenceSuite } from './support/redis-fence-suite.ts';
import { mirrorSuite } from './support/redis-mirror-suite.ts';

/** All clients of the mock share the same data. The system tests use a real server. */
const mock: RedisKind = {
  name: 'mock',
  isServer: false,
  connect: (options = {}) => new IORedisMock(options),
};

fenceSuite(mock);
mirrorSuite(mock);
