import { promisify } from 'node:util';
import { counterStart } from '@lockstep/client/internal/protocol';
import {
  recordsOf,
  singleMemberIds,
  startNewCluster,
} from '../../../server/src/backup/new-cluster.ts';
import { writeMemberFiles } from '../../../server/src/backup/restore.ts';
import { type MemberConfig, resolveConfig } from '../../../server/src/config/config.ts';
import type { Random } from '../../../server/src/core/base/random.ts';
import { membershipOf } from '../../../server/src/core/raft/membership.ts';
import { buildOf, restoreMachine } from '../../../server/src/member/bootstrap.ts';
import { Member } from '../../../server/src/member/member.ts';
import { bootstrapOptions, memberOptions } from '../../../server/src/start/member-options.ts';
import {
  addressesKnownTo,
  openOrReplaceData,
  prepareReplacement,
} from '../../../server/src/start/member-replacement.ts';
import type { StartupContext } from '../../../server/src/start/open-data-directory.ts';
import { openFirstDirectory } from '../../../server/testing/old-directory.ts';
import { SimDisk } from '../../../server/testing/sim-disk.ts';
import type { SimNetwork } from '../../../server/testing/sim-network.ts';
import { SimClock, type SimTime, wallStartMs } from '../../../server/testing/sim-time.ts';

const segmentBytes = 65_536;

export interface Site {
  readonly time: SimTime;
  readonly random: Random;
  readonly network: SimNetwork;
  trace(line: string): void;
}

/** The state of a member, from which a cluster can begin at a position of the log. */
export interface Image {
  readonly clusterId: string;
  readonly chunks: readonly Uint8Array[];
  readonly index: number;
  readonly term: number;
}

/**
 * A host that starts its member as `lockstep serve` does, and starts it again when it has stopped.
 */
export class ServiceHost {
  readonly name: string;
  readonly address: string;
  member: Member | undefined;
  readonly #site: Site;
  readonly #config: MemberConfig;
  #disk: SimDisk;
  #clock: SimClock;
  #isNew = counterStart.value > 0;

  /** @param settings never change, whatever happens to the cluster. */
  constructor(site: Site, name: string, settings: { join?: string; initialCluster?: string }) {
    this.name = name;
    this.address = `${name}.test:2380`;
    this.#site = site;
    const config = resolveConfig({ name, peerListen: this.address, ...settings });
    this.#config = {
      ...config,
      walSegmentBytes: segmentBytes,
      snapshotBytesMin: site.random.pick([4_096, 2 ** 20]),
    };
    this.#disk = this.#newDisk();
    this.#clock = new SimClock(site.time);
  }

  start(delayMs = 0): void {
    const clock = new SimClock(this.#site.time);
    this.#clock = clock;
    const stopped = (error: Error): void => {
      this.#site.trace(`${this.name} stops: ${error.message}`);
      this.kill();
      this.start(1_000 + this.#site.random.below(4_000));
    };
    const run = (): void => {
      this.#run(clock).catch((error: Error) => clock.run(() => stopped(error)));
    };
    this.#site.time.after(delayMs, () => clock.run(run));
  }

  /** Gives a founding member the data of a cluster with old counters. */
  async #found(clock: SimClock): Promise<void> {
    this.#isNew = false;
    if (this.#config.join !== undefined) return;
    const log = { monotonicMs: () => clock.monotonicMs(), walFailed: () => {} };
    const options = bootstrapOptions(this.#config, this.name, log, undefined);
    const recovered = await promisify(openFirstDirectory)(this.#disk, options);
    await new Promise((resolve) => recovered?.wal.close(() => resolve(undefined)));
  }

  /** Rejects if the member stops on its own. */
  async #run(clock: SimClock): Promise<never> {
    const { random, network, trace } = this.#site;
    const current = (): SimDisk => this.#disk;
    const host: StartupContext = {
      get disk() {
        return current();
      },
      clock,
      network: network.host(this.address, clock),
      log: { process: () => {}, member: () => {}, internalError: () => {} },
      walFailed: (error) => this.member?.fail(error),
      bound: (address) => address,
      setAside: () => void this.wipe(),
    };
    if (this.#isNew) await this.#found(clock);
    const { recovered, peerAddress } = await openOrReplaceData(this.#config, host);
    const individual = {
      peerAddress,
      clientAddress: `${this.name}.test:2379`,
      seed: random.next(),
      incarnation: random.next(),
    };
    let failed = (_: Error): void => {};
    const failure = new Promise<Error>((resolve) => {
      failed = resolve;
    });
    const options = memberOptions(this.#config, recovered, individual, {
      happened: () => {},
      failed,
    });
    const member = new Member(options, host, recovered);
    this.member = member;
    trace(`${this.name} runs in cluster ${options.clusterId}`);
    member.start();
    const error = await failure;
    await promisify((done: () => void) => member.close(done))();
    await prepareReplacement(error, this.#config, host, addressesKnownTo(member));
    throw error;
  }

  kill(): void {
    this.member = undefined;
    this.#clock.kill();
    this.#disk.crash();
    this.#site.network.unplug(this.address);
  }

  wipe(): void {
    this.#disk = this.#newDisk();
  }

  /** Makes this host the only member of a new cluster, as a restore and a recovery do. */
  beginFrom({ clusterId: former, chunks, index, term }: Image): Promise<void> {
    const directoryId = String(this.#site.random.next());
    const { clusterId, memberIds } = singleMemberIds(this, former, directoryId);
    const machine = restoreMachine({ chunks: () => chunks }, buildOf({}));
    startNewCluster(machine, recordsOf([this], memberIds), {
      clusterId: former,
      keepsReplies: false,
      bump: 'clock',
      wallMs: wallStartMs + this.#site.time.now,
    });
    this.wipe();
    return writeMemberFiles(this.#disk, {
      identity: {
        clusterId,
        memberId: memberIds[0],
        directoryId,
        name: this.name,
        origin: 'recovered',
      },
      machine,
      snapshot: { index, term, membership: membershipOf(memberIds) },
      segmentBytes,
    });
  }

  #newDisk(): SimDisk {
    const { random, time } = this.#site;
    return new SimDisk({
      seed: random.next(),
      schedule: (delayMs, run) => time.after(delayMs, run),
      latencyMsMax: 3,
    });
  }
}
