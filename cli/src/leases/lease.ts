import type { Client } from '@lockstep/client';
import { pause, systemClock } from '@lockstep/client/internal/base';
import {
  type Answer,
  type Context,
  defineCommand,
  exitCodes,
  group,
  show,
  UsageError,
  wholeNumber,
  withClient,
} from '../framework/index.ts';
import { parseLeaseId } from './lease-id.ts';

export const lease = group({
  name: 'lease',
  summary: 'manage leases, which delete their keys when they expire',
  description:
    'Manages leases. A lease that is not renewed within its TTL expires, and its keys are ' +
    'deleted. Lease IDs are printed in decimal, and accepted in decimal or in hexadecimal with a ' +
    '0x prefix.',
  commands: [
    defineCommand({
      usage: 'grant <ttl>',
      summary: 'create a lease with a TTL in seconds',
      description: 'Creates a lease with a TTL in seconds (at least 2) and prints its ID.',
      options: { '--id <id>': 'lease ID (default: assigned by the cluster)' },
      examples: `
lockstep lease grant 60
# choose the ID and attach a key to the lease
lockstep lease grant 60 --id 1234
lockstep put workers/b busy --lease 1234`,
      parse({ ttl, id }) {
        if (!/^\d+$/.test(ttl)) {
          throw new UsageError(`the TTL is "${ttl}"; it must be a whole number of seconds`);
        }
        const request = {
          ttl: wholeNumber(ttl, 'the TTL'),
          id: id === undefined ? undefined : parseLeaseId(id, '--id'),
        };
        if (request.ttl === 0) throw new UsageError('the TTL is 0; it must be at least 1 second');
        return request;
      },
      async run(context, request) {
        const reply = await withClient(context, (client) => client.leases.grant(request));
        return { json: reply, text: `lease ${reply.id} granted with TTL(${reply.ttl}s)\n` };
      },
    }),
    defineCommand({
      usage: 'keep-alive <id>',
      summary: 'renew a lease until Ctrl-C',
      description:
        'Renews a lease three times per TTL until Ctrl-C. Exits with 1 if the lease has expired.',
      options: { '--once': 'renew the lease once and exit' },
      examples: `
lockstep lease keep-alive 1234
lockstep lease keep-alive 1234 --once`,
      run: (context, { id, once = false }) =>
        keepAlive(context, parseLeaseId(id, 'the lease'), once),
    }),
    defineCommand({
      usage: 'timetolive <id>',
      summary: "show a lease's remaining time",
      description: "Prints a lease's TTL and remaining time, in seconds.",
      options: { '--keys': 'also print the attached keys' },
      examples: 'lockstep lease timetolive 1234 --keys',
      table: true,
      async run(context, { id: given, keys = false }) {
        const id = parseLeaseId(given, 'the lease');
        const info = await withClient(context, (client) => client.leases.timeToLive(id, { keys }));
        const head = ['lease', 'granted', 'remaining', ...(keys ? ['keys'] : [])];
        if (info === undefined) {
          return {
            json: { id, ttl: -1 },
            text: `lease ${id} already expired\n`,
            table: () => ({ head, rows: [[id, '', 'expired', ...(keys ? [''] : [])]] }),
          };
        }
        const names = info.keys.map((key) => (typeof key === 'string' ? key : JSON.stringify(key)));
        const times = [`${info.grantedTtl} s`, `${info.ttl} s`];
        const attached = keys ? `, attached keys([${names.join(' ')}])` : '';
        return {
          json: info,
          text: `lease ${id} granted with TTL(${info.grantedTtl}s), remaining(${info.ttl}s)${attached}\n`,
          table: () => ({ head, rows: [[id, ...times, ...(keys ? [names.join(' ')] : [])]] }),
        };
      },
    }),
    defineCommand({
      usage: 'list',
      summary: 'list all leases',
      description: 'Prints the IDs of all leases.',
      examples: 'lockstep lease list',
      table: true,
      async run(context) {
        const ids = await withClient(context, (client) => client.leases.list());
        return {
          json: ids,
          text: [`found ${ids.length} leases`, ...ids],
          table: () => ({ head: ['lease'], rows: ids.map((id) => [id]) }),
        };
      },
    }),
    defineCommand({
      usage: 'revoke <id>',
      summary: 'revoke a lease and delete its keys',
      description: 'Revokes a lease and deletes its keys.',
      examples: 'lockstep lease revoke 1234',
      parse: ({ id }) => parseLeaseId(id, 'the lease'),
      async run(context, id) {
        const reply = await withClient(context, (client) => client.leases.revoke(id));
        return { json: reply, text: `lease ${id} revoked\n` };
      },
    }),
  ],
});

async function keepAlive(context: Context, id: string, once: boolean): Promise<Answer | number> {
  const { LockstepError } = await import('@lockstep/client');
  const { io } = context;
  if (!once) io.dropUnwritable();
  const stop = new AbortController();
  const { signal } = stop;
  const release = once ? () => {} : io.onStop(() => stop.abort());
  const use = async (client: Client): Promise<number> => {
    for (;;) {
      const ttl = await client.leases.keepAlive(id, { signal });
      await show(context, { json: { id, ttl }, text: `lease ${id} keepalived with TTL(${ttl})\n` });
      if (once) return exitCodes.ok;
      await pause(systemClock, (ttl * 1_000) / 3, signal);
      signal.throwIfAborted();
    }
  };
  try {
    return await withClient(context, use, { learnEndpoints: !once });
  } catch (error) {
    if (signal.aborted) return exitCodes.ok;
    if (once || !(error instanceof LockstepError) || error.code !== 'lease_not_found') throw error;
    return {
      json: { id, ttl: 0 },
      text: `lease ${id} expired or revoked.\n`,
      exitCode: exitCodes.refused,
    };
  } finally {
    release();
  }
}
