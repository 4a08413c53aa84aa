// Connects to the Redis server at REDIS_URL, or returns an in-process mock if that is not set.
import { Redis } from 'ioredis';
import RedisMock from 'ioredis-mock';

export function createRedis() {
  const url = process.env.REDIS_URL;
  return url === undefined ? new RedisMock() : new Redis(url);
}
