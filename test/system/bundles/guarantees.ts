/** The guarantees that need a thread or a process beside the service in `service.ts`. */
import assert from 'node:assert/strict';
import { randomUUID } from 'node:crypto';
import { rmSync } from 'node:fs';
import { Client } from '@lockstep/client';
import { startMember } from '@lockstep/server';
import { TestAuthority } from '../../support/certificates.ts';
import { Program, temporaryDirectory, until } from '../../support/processes/processes.ts';

export interface Launch {
  readonly executable: string;
  readonly args: readonly string[];
  /** The release's folder, which is also the service's working directory. */
  readonly directory: string;
}

/** Starts a member that requires client certificates, and returns how to run services against it. */
export async function openStore(t) {
  const authority = new TestAuthority(t);
  const [files, own] = [authority.issue('member'), authority.issue('client')];
  const member = await startMember({
    dataDir: temporaryDirectory(),
    listen: '127.0.0.1:0',
    ...{ certFile: files.certFile, keyFile: files.keyFile },
    ...{ trustedCaFile: authority.caFile, clientCertAuth: true },
  });
  const endpoints = `https://${member.clientAddress}`;
  const client = new Client({ endpoints, tls: { ca: authority.ca, cert: own.cert, key: own.key } });
  return storeOf(t, member, client, {
    ...{ LOCKSTEP_ENDPOINTS: endpoints, LOCKSTEP_CACERT: authority.caFile },
    ...{ LOCKSTEP_CERT: own.certFile, LOCKSTEP_KEY: own.keyFile },
  });
}

/** Like {@link openStore}, for a runtime that can't present a client certificate. */
export async function openPlainStore(t) {
  const member = await startMember({ dataDir: temporaryDirectory(), listen: '127.0.0.1:0' });
  const client = new Client({ endpoints: member.clientAddress });
  return storeOf(t, member, client, { LOCKSTEP_ENDPOINTS: member.clientAddress });
}

function storeOf(t, member, client, settings) {
  t.after(async () => {
    await client.close({ drainMs: 0 });
    await member.close();
  });
  const start = ({ args, ...launch }: Launch, MODE: string, NAME: string) => {
    const variables = { MODE, NAME, DO_NOT_TRACK: '1', ...settings };
    const program = new Program(args, { ...launch, variables });
    t.after(() => program.kill('SIGKILL'));
    return program;
  };
  return { client, start };
}

/** Bun 1.3 prints this itself, for every program that listens to these events. */
const bunWarning = /^\[bun\] Warning: ws\.WebSocket '[a-z-]+' event is not implemented in bun\n/gm;
const errorsOf = ({ stderr }) => stderr.replace(bunWarning, '');

export async function assertJobStaysOnOneReplica({ start }, launch: Launch): Promise<void> {
  const name = randomUUID();
  const first = start(launch, 'job', name);
  await first.said(/attempt 1 started/);
  const second = start(launch, 'job', name);
  await first.said(/finished/);
  assert.doesNotMatch(second.stdout, /attempt/);
  assert.match(second.stdout, /started/);
  assert.equal(errorsOf(first) + errorsOf(second), '');
  for (const replica of [first, second]) replica.kill('SIGKILL');
}

export async function assertBlockedTaskKeepsLock({ start }, launch: Launch): Promise<void> {
  const holder = start(launch, 'task', randomUUID());
  const { code } = await holder.ended();
  assert.deepEqual([code, holder.stdout, errorsOf(holder)], [0, 'started\nstill held\n', '']);
}

/** Deletes the release's folder while the service holds a lock, and then kills the service. */
export async function assertDeathReleasesLock({ client, start }, launch: Launch): Promise<void> {
  const name = randomUUID();
  const holder = start(launch, 'lock', name);
  await holder.said(/held/);
  const entries = async () => (await client.range({ prefix: `${name}/` })).count;
  assert.equal(await entries(), 1);
  rmSync(launch.directory, { recursive: true });
  holder.kill('SIGKILL');
  await until('the lock is free', async () => (await entries()) === 0, holder);
  assert.deepEqual([holder.stdout.match(/started/g), errorsOf(holder)], [['started'], '']);
}
