/** Faults of real servers, and rounds that inject them. */
import assert from 'node:assert/strict';
import { setTimeout as sleep } from 'node:timers/promises';
import { Random } from '../../../server/src/core/base/random.ts';
import type { Network } from '../../support/network/network.ts';
import type { Deployment } from '../../support/processes/deployment.ts';
import { statusOf } from '../../support/processes/processes.ts';
import type { Server } from '../../support/processes/server.ts';

/** Servers and their clients. */
export interface Scene<Servers extends Deployment = Deployment> {
  readonly deployment: Servers;
  /** Chooses servers and durations. */
  readonly random: Random;
  note(what: string): void;
  /** Resolves when the clients have done new work. @throws Error after a timeout. */
  clientsGoOn(): Promise<void>;
}

export interface Fault<Servers extends Deployment = Deployment> {
  readonly name: string;
  /**
   * Injects the fault and reverts it. Returns a short description; undefined if no server was free.
   */
  run(context: FaultContext<Servers>): Promise<string | undefined>;
}

/** Only members of Lockstep can be chosen as leader or follower. */
export type Role = 'leader' | 'follower' | 'member' | 'gateway';
export type Target = Role | Server;

/** How long a fault lasts: milliseconds, or until a promise resolves. By default a random time. */
export type Lasts = number | ((scene: Scene) => Promise<unknown>);

export const untilClientsGoOn: Lasts = (scene) => scene.clientsGoOn();

const lastsMsMin = 300;

export function kill(target: Target, lasts?: Lasts): Fault {
  return ofServer('kill -9', target, lasts, async (server) => {
    await server.kill();
    return () => server.start();
  });
}

export function pause(target: Target, lasts?: Lasts): Fault {
  return ofServer('SIGSTOP', target, lasts, (server) => {
    server.pause();
    return () => server.resume();
  });
}

/** Holds back all bytes to and from a server, without closing its connections. */
export function cutOff(target: Target, lasts?: Lasts): Fault {
  return ofServer('isolation', target, lasts, ({ name }, { network }) =>
    network.addFaults({ from: name, isHeld: true }, { to: name, isHeld: true }),
  );
}

/**
 * Stops a server as a service manager does.
 * @param command the Node program that it runs afterwards.
 */
export function restart(target: Target, lasts?: Lasts, command?: string): Fault {
  return ofServer('SIGTERM', target, lasts, async (server) => {
    assert.deepEqual(await server.stop(), { code: 0, signal: null }, server.describe());
    return () => server.start(command);
  });
}

type Undo = () => void | Promise<void>;

function ofServer(
  kind: string,
  target: Target,
  lasts: Lasts | undefined,
  begin: (server: Server, context: FaultContext) => Undo | Promise<Undo>,
): Fault {
  const article = target === 'leader' ? 'the' : 'a';
  return {
    name: `${kind} of ${typeof target === 'string' ? `${article} ${target}` : target.name}`,
    async run(context) {
      const server = await context.take(target);
      if (server === undefined) return undefined;
      return `${server.name} ${await context.during(await begin(server, context), lasts)}`;
    },
  };
}

/** Chooses the servers and the duration of a fault. The faults of a round never share a server. */
export class FaultContext<Servers extends Deployment = Deployment> {
  readonly deployment: Servers;
  /**
   * Each fault has its own random numbers, so that its choices depend little on the timing of
   * another fault.
   */
  readonly random: Random;
  readonly #scene: Scene;
  readonly #taken: Set<Server>;
  readonly #lastsMsMax: number;

  constructor(scene: Scene<Servers>, taken: Set<Server>, lastsMsMax: number) {
    this.deployment = scene.deployment;
    this.random = new Random(scene.random.next());
    this.#scene = scene;
    this.#taken = taken;
    this.#lastsMsMax = lastsMsMax;
  }

  get network(): Network {
    const { network } = this.deployment;
    assert(network !== undefined, 'this fault needs servers behind a network');
    return network;
  }

  /** Reserves the server, or a random server with the role. Returns undefined if none is free. */
  async take(target: Target): Promise<Server | undefined> {
    const free = (await this.#serversOf(target)).filter((server) => !this.#taken.has(server));
    if (free.length === 0) return undefined;
    const server = this.random.pick(free);
    this.#taken.add(server);
    return server;
  }

  async #serversOf(target: Target): Promise<readonly Server[]> {
    const { members, gateways } = this.deployment;
    if (typeof target !== 'string') return [target];
    if (target === 'gateway') return gateways;
    if (target === 'member') return members;
    const leader = await leaderAmong(members);
    return members.filter((member) => (member === leader) === (target === 'leader'));
  }

  drawLastsMs(): number {
    return lastsMsMin + this.random.below(this.#lastsMsMax - lastsMsMin);
  }

  /** Reverts the fault when its time is over. Returns the duration as text. */
  async during(undo: Undo, lasts?: Lasts): Promise<string> {
    const beganAt = performance.now();
    try {
      if (typeof lasts === 'function') await lasts(this.#scene);
      else await sleep(lasts ?? this.drawLastsMs());
    } finally {
      await undo();
    }
    return `for ${Math.round(performance.now() - beganAt)} ms`;
  }
}

/** Returns the leader with the highest term among the members that answer, if there is one. */
export async function leaderAmong(members: readonly Server[]): Promise<Server | undefined> {
  const asked = await Promise.all(
    members.map(async (member) => {
      const status = await statusOf(member.address).catch(() => undefined);
      return status?.isLeader === true ? { member, term: status.raftTerm } : undefined;
    }),
  );
  const leaders = asked.filter((one) => one !== undefined);
  return leaders.sort((one, other) => other.term - one.term)[0]?.member;
}

/**
 * Injects faults concurrently, and waits until the servers have recovered and the clients have
 * resumed.
 * @returns the faults for which no server was free.
 */
export async function injectRound<Servers extends Deployment, One extends Fault<Servers>>(
  scene: Scene<Servers>,
  faults: readonly One[],
  lastsMsMax = 2_000,
): Promise<One[]> {
  const taken = new Set<Server>();
  const left: One[] = [];
  scene.note(`begin: ${faults.map(({ name }) => name).join('; ')}`);
  const results = await Promise.allSettled(
    faults.map(async (fault) => {
      const what = await fault.run(new FaultContext(scene, taken, lastsMsMax));
      if (what === undefined) left.push(fault);
      scene.note(`${fault.name}: ${what ?? 'no server is free'}`);
    }),
  );
  for (const result of results) if (result.status === 'rejected') throw result.reason;
  await scene.deployment.recovered();
  await scene.clientsGoOn();
  return left;
}

/** Injects the faults one after the other. The faults of an inner list happen at the same time. */
export async function inject<Servers extends Deployment>(
  scene: Scene<Servers>,
  rounds: Iterable<Fault<Servers> | readonly Fault<Servers>[]>,
): Promise<void> {
  for (const round of rounds) {
    const [left] = await injectRound(scene, 'name' in round ? [round] : round);
    assert(left === undefined, `no server was free for ${left?.name}`);
  }
}
