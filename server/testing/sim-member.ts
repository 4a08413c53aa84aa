import { JsonApi } from '../src/api/json/json-api.ts';
import type { MemberConfig } from '../src/config/config.ts';
import type { Random } from '../src/core/base/random.ts';
import { openDirectory, type Recovered } from '../src/member/bootstrap.ts';
import type { MemberEvents } from '../src/member/log-events.ts';
import { Member } from '../src/member/member.ts';
import { handOver } from '../src/member/membership/leader-handover.ts';
import { MemberStore } from '../src/member/store.ts';
import { MemberService } from '../src/service/member-service.ts';
import type { Service } from '../src/service/service.ts';
import {
  bootstrapOptions,
  findMemberIds,
  memberOptions,
  requestLimitsOf,
} from '../src/start/member-options.ts';
import { version } from '../src/version.ts';
import type { ClientNetwork } from './client-network.ts';
import { openFirstDirectory } from './old-directory.ts';
import type { ReplyFilter } from './reply-matcher.ts';
import { SimApi } from './sim-api.ts';
import { SimDisk } from './sim-disk.ts';
import type { SimNetwork } from './sim-network.ts';
import { SimClock, type SimTime } from './sim-time.ts';

/** Time limit for pending responses when a member stops, as in the production APIs. */
const stopMs = 5_000;

export interface SimWorld {
  readonly time: SimTime;
  readonly random: Random;
  readonly peers: SimNetwork;
  readonly clients: ClientNetwork;
  readonly diskDelayMs: number;
  /** The wall clock of the members, in milliseconds since 1970. */
  readonly wallMs: () => number;
  readonly loses: ReplyFilter;
  readonly trace: (line: string) => void;
  /** Wraps a member's service. Clients then talk to the wrapper. */
  readonly front?: ServiceWrapper | undefined;
  /** Called with each unexpected error in a member. */
  readonly internalError: (member: string, thrown: unknown) => void;
}

export type ServiceWrapper = (service: Service, options: WrapperOptions) => Service;

export interface WrapperOptions {
  readonly clock: SimClock;
  readonly wallMs: () => number;
  readonly onInternalError: (thrown: unknown) => void;
}

interface Process {
  readonly member: Member;
  readonly api: SimApi;
}

/**
 * A simulated machine: a disk that survives crashes, and at most one process with the production
 * member, store, service and JSON API.
 */
export class SimMember {
  readonly name: string;
  readonly disk: SimDisk;
  /** Skew of the clock used for write timestamps and terms. Takes effect at the next start. */
  clockErrorMs = 0;
  #config: MemberConfig;
  readonly #world: SimWorld;
  #clock: SimClock;
  #process: Process | undefined;
  #isOn = false;
  #isPaused = false;
  #isStopping = false;
  #stoppedBy: Error | undefined;
  /** Incremented by each start, to ignore callbacks of earlier processes. */
  #epoch = 0;

  constructor(config: MemberConfig, world: SimWorld) {
    this.name = config.name;
    this.#config = config;
    this.#world = world;
    this.#clock = new SimClock(world.time);
    this.disk = new SimDisk({
      seed: world.random.next(),
      schedule: (delayMs, run) => world.time.afterInside(delayMs, run),
      location: `the disk of ${config.name}`,
      latencyMsMax: world.diskDelayMs,
    });
  }

  get address(): string {
    return this.#config.advertise;
  }

  get peerAddress(): string {
    return this.#config.peerAdvertise;
  }

  get isPaused(): boolean {
    return this.#isPaused;
  }

  get stoppedBy(): Error | undefined {
    return this.#stoppedBy;
  }

  /** Undefined while the process is down. */
  get member(): Member | undefined {
    const member = this.#process?.member;
    return member?.running === true ? member : undefined;
  }

  /** True from the start until the process is killed, stops or fails. */
  get isOn(): boolean {
    return this.#isOn;
  }

  /**
   * True while a request or a shutdown is pending, so that the member's internal events may settle
   * promises.
   */
  get isBusy(): boolean {
    return this.#isStopping || this.#process?.api.isBusy === true;
  }

  /** True if the member is running and has the client addresses of all members. */
  get isSettled(): boolean {
    const { member } = this;
    if (member === undefined || this.#isPaused) return false;
    return member.machine.members.list().every(({ clientAddress }) => clientAddress !== '');
  }

  /** Starts the process on the existing disk. The member is running once it has read the disk. */
  start(): void {
    const { time, random } = this.#world;
    const epoch = ++this.#epoch;
    this.#isOn = true;
    this.#isPaused = false;
    this.#isStopping = false;
    this.#stoppedBy = undefined;
    const clock = new SimClock(time, 1, 0, this.clockErrorMs);
    this.#clock = clock;
    const directoryId = `${this.name}${random.next()}`;
    const fail = (error: Error): void => {
      if (epoch === this.#epoch) this.#failed(error);
    };
    const wal = {
      monotonicMs: () => clock.monotonicMs(),
      walFailed: (error: Error) => {
        if (epoch === this.#epoch) this.#process?.member.fail(error);
      },
    };
    const network = this.#world.peers.host(this.peerAddress, clock);
    const { disk } = this;
    findMemberIds(this.#config, { disk, clock, network }, this.peerAddress, (problem, assigned) => {
      if (epoch !== this.#epoch) return;
      if (problem !== undefined) return fail(problem);
      const options = bootstrapOptions(this.#config, directoryId, wal, assigned);
      const open = epoch === 1 ? openFirstDirectory : openDirectory;
      open(disk, options, (error, recovered) => {
        if (epoch !== this.#epoch) return;
        clock.run(() => {
          if (recovered === undefined)
            fail(error ?? new Error('could not open the data directory'));
          else this.#run(recovered, fail);
        });
      });
    });
  }

  #run(recovered: Recovered, failed: (error: Error) => void): void {
    const { random, peers, clients, loses, internalError } = this.#world;
    const clock = this.#clock;
    for (const warning of recovered.warnings) this.#trace(`warning: ${warning}`);
    const instance = {
      clientAddress: this.address,
      peerAddress: this.peerAddress,
      seed: random.next(),
      incarnation: random.next(),
    };
    const events: MemberEvents = {
      happened: ({ name, sentence }) => this.#trace(`${name}: ${sentence}`),
      failed,
    };
    const member = new Member(
      memberOptions(this.#config, recovered, instance, events),
      { clock, network: peers.host(this.peerAddress, clock) },
      recovered,
    );
    const { wallMs, front } = this.#world;
    const onInternalError = (thrown: unknown): void => internalError(this.name, thrown);
    const own = new MemberService({
      store: new MemberStore(member),
      version,
      wallMs,
      onInternalError,
      limits: requestLimitsOf(this.#config),
    });
    const service = front?.(own, { clock, wallMs, onInternalError }) ?? own;
    const trace = (line: string): void => this.#trace(line);
    const api = new SimApi({ member: this.name, api: new JsonApi(service), clock, loses, trace });
    this.#process = { member, api };
    clients.listen(this.address, api);
    member.start();
    this.#trace(`started at entry ${member.appliedIndex}`);
  }

  /**
   * Restarts the process on the same disk with another peer address. A running process is killed
   * first.
   */
  move(peerAddress: string): void {
    this.kill();
    this.#config = { ...this.#config, peerListen: peerAddress, peerAdvertise: peerAddress };
    this.start();
  }

  pause(): void {
    if (this.#isPaused || this.#process === undefined) return;
    this.#isPaused = true;
    this.#clock.pause();
    this.#trace('paused');
  }

  resume(): void {
    if (!this.#isPaused) return;
    this.#isPaused = false;
    this.#trace('resumed');
    this.#clock.resume();
  }

  /** Simulates a power failure: the process ends, and unsynced data may be lost. */
  kill(): void {
    if (!this.#isOn) return;
    this.#endProcess();
    this.disk.crash();
    this.#trace('killed');
  }

  /** Stops the process gracefully, and calls `done` when the process has exited. */
  stop(done: () => void): void {
    const stopping = this.#process;
    const epoch = this.#epoch;
    if (stopping === undefined || this.#isStopping) return done();
    this.#isStopping = true;
    const ended = (): void => {
      if (epoch === this.#epoch) this.#endProcess();
      this.#trace('stopped');
      done();
    };
    const { time, clients } = this.#world;
    handOver(stopping.member).then(() => {
      clients.close(this.address);
      // Disconnect the remaining clients after a timeout, since they might never read their
      // responses.
      time.after(stopMs, () => {
        if (epoch === this.#epoch) clients.unplug(this.address);
      });
      stopping.api.stop(() => stopping.member.close(ended));
    }, ended);
  }

  #failed(error: Error): void {
    this.#stoppedBy = error;
    this.#trace(`stopped with an error: ${error.message}`);
    this.#endProcess();
  }

  #endProcess(): void {
    const { peers, clients } = this.#world;
    this.#epoch++;
    this.#isOn = false;
    this.#isStopping = false;
    this.#process = undefined;
    this.#isPaused = false;
    this.#clock.kill();
    peers.unplug(this.peerAddress);
    clients.unplug(this.address);
  }

  #trace(line: string): void {
    this.#world.trace(`${this.name} ${line}`);
  }
}
