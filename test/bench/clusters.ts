import { writeFileSync } from 'node:fs';
import http from 'node:http';
import https from 'node:https';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { until } from '../support/processes/processes.ts';
import { type MemberPlan, planMembers } from '../support/processes/real-cluster.ts';
import { Server } from '../support/processes/server.ts';
import { createAuthority, issue } from '../support/test-issuer.ts';
import { concurrently } from './concurrently.ts';
import { noDelay, startDelayProxy } from './delay-proxy.ts';
import type { Cluster, Endpoint, Scenario, SystemName } from './model.ts';
import { removeDirectory, scratchDirectory } from './processes.ts';
import { withSlowDisk } from './slow-disk.ts';

/** Prevents a server that does not respond from blocking the benchmark. */
const postTimeoutMs = 10_000;
const host = '127.0.0.1';
const certificateMs = 24 * 60 * 60 * 1_000;
const concurrentTransactions = 8;
/** etcd refuses transactions with more than 128 operations or 1.5 MiB. */
const keysPerFill = 100;
const bytesPerFill = 500_000;

export interface Status {
  readonly isLeader: boolean;
  readonly hasLeader: boolean;
  readonly revision: number;
}

/** How to run the members of a system and query their state. */
export interface System {
  readonly name: SystemName;
  /**
   * Returns the program and its arguments for one member. The flags of a plan name its certificate,
   * if it has one.
   */
  command(member: MemberPlan): readonly [string, ...string[]];
  status(endpoint: Endpoint): Promise<Status>;
  /** Writes keys with one transaction. */
  put(endpoint: Endpoint, keys: readonly string[], value: string): Promise<void>;
}

/**
 * Starts a cluster with empty directories under `root`, and waits until it has a leader.
 * @throws Error with the end of a member's output if the cluster does not start.
 */
export async function startCluster(
  system: System,
  members: number,
  root: string,
  {
    tls: withTls = false,
    roundTripMs = 0,
    diskMs = 0,
  }: Partial<Pick<Scenario, 'tls' | 'roundTripMs' | 'diskMs'>> = {},
): Promise<Cluster> {
  const directory = scratchDirectory(root);
  const tls = withTls ? createCertificate(directory) : undefined;
  const plans = await planMembers(members, tls?.flags ?? [], directory);
  const listeners = plans.flatMap((plan) => [plan.clientAddress, plan.peerAddress]);
  const proxy = roundTripMs > 0 ? await startDelayProxy(listeners, roundTripMs) : noDelay;
  const initialCluster = plans
    .map(({ name, peerAddress }) => `${name}=${proxy.addressOf(peerAddress)}`)
    .join();
  const command: System['command'] = (plan) =>
    withSlowDisk(system.command(plan), system.name, diskMs);
  const processes = plans.map((plan) =>
    serverOf({ ...system, command }, { ...plan, initialCluster }, tls?.ca),
  );
  const stop = async (): Promise<void> => {
    await Promise.all(processes.map((each) => each.stop()));
    proxy.stop();
    removeDirectory(directory);
  };
  try {
    const addresses = plans.map((plan) =>
      endpointOf({ clientAddress: proxy.addressOf(plan.clientAddress) }, tls?.ca),
    );
    await Promise.all(processes.map((each) => each.run()));
    const endpoints = await leaderFirst(system, addresses);
    return {
      system: system.name,
      endpoints,
      servers: endpoints.flatMap((one) => processes[addresses.indexOf(one)] ?? []),
      pids: processes.map((each) => each.program.pid),
      fill: (keys, value) => fill(system, endpoints[0], keys, value),
      revision: async () => (await system.status(endpoints[0])).revision,
      stop,
    };
  } catch (error) {
    await stop();
    throw error;
  }
}

/** Returns a member that is not started yet. It is ready when it knows a leader. */
export function serverOf(system: System, member: MemberPlan, ca?: string): Server {
  const [executable, ...args] = system.command(member);
  const isReady = async () => (await system.status(endpointOf(member, ca))).hasLeader;
  const name = `${system.name} ${member.name}`;
  return new Server({ name, address: member.clientAddress, executable, args, isReady });
}

/** Returns the address at which the other members reach this one. */
export function advertisedPeer({ name, initialCluster }: MemberPlan): string {
  return new URLSearchParams(initialCluster.replaceAll(',', '&')).get(name) ?? '';
}

export function endpointOf(
  { clientAddress }: Pick<MemberPlan, 'clientAddress'>,
  ca?: string,
): Endpoint {
  return { host, port: Number(clientAddress.split(':')[1]), ...(ca === undefined ? {} : { ca }) };
}

/**
 * Creates an authority and a server certificate. Returns the flags that name its files, for etcd
 * and for Lockstep.
 */
function createCertificate(directory: string): { readonly ca: string; readonly flags: string[] } {
  const validTo = new Date(Date.now() + certificateMs);
  const authority = createAuthority('bench', validTo);
  const { cert, key } = issue(authority, {
    commonName: host,
    hosts: [host],
    usages: ['server', 'client'],
    validTo,
  });
  const [certFile, keyFile] = [join(directory, 'cert.pem'), join(directory, 'key.pem')];
  writeFileSync(certFile, cert);
  writeFileSync(keyFile, key, { mode: 0o600 });
  return { ca: authority.cert, flags: ['--cert-file', certFile, '--key-file', keyFile] };
}

/** Returns the endpoints with the leader first. */
function leaderFirst(
  system: System,
  endpoints: readonly Endpoint[],
): Promise<[Endpoint, ...Endpoint[]]> {
  return until<[Endpoint, ...Endpoint[]]>(
    `the cluster of ${system.name} has a leader`,
    async () => {
      const statuses = await Promise.all(endpoints.map((each) => system.status(each)));
      const leader = endpoints.find((_, index) => statuses[index]?.isLeader === true);
      return leader && [leader, ...endpoints.filter((each) => each !== leader)];
    },
  );
}

/** Writes many keys, with several transactions at the same time. */
export async function fill(
  system: System,
  endpoint: Endpoint,
  keys: readonly string[],
  value: string,
): Promise<void> {
  const perTransaction = Math.min(keysPerFill, Math.ceil(bytesPerFill / value.length));
  await concurrently(Math.ceil(keys.length / perTransaction), concurrentTransactions, (at) =>
    system.put(endpoint, keys.slice(at * perTransaction, (at + 1) * perTransaction), value),
  );
}

/** Sends JSON with POST and returns the parsed response. @throws Error if the status is not 200. */
export async function post(endpoint: Endpoint, path: string, body: object): Promise<unknown> {
  const { host, port, ca } = endpoint;
  const options = {
    host,
    port,
    path,
    method: 'POST',
    headers: { 'content-type': 'application/json' },
    signal: AbortSignal.timeout(postTimeoutMs),
  };
  const request = ca === undefined ? http.request(options) : https.request({ ...options, ca });
  const response = await new Promise<http.IncomingMessage>((resolve, reject) => {
    request.once('response', resolve).once('error', reject).end(JSON.stringify(body));
  });
  const answer = await text(response);
  if (response.statusCode === 200) return JSON.parse(answer);
  throw new Error(`${path} returned status ${response.statusCode}: ${answer}`);
}

/** Returns the value at a path of property names, or undefined. */
export function at(value: unknown, ...names: readonly string[]): unknown {
  let found = value;
  for (const name of names) {
    if (typeof found !== 'object' || found === null) return undefined;
    found = Object.getOwnPropertyDescriptor(found, name)?.value;
  }
  return found;
}
