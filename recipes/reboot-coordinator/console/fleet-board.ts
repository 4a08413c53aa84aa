import type { Client } from '@lockstep/client';
import type { HostSign } from '@lockstep/reboot-coordinator/description';
import { FleetFeed } from '@lockstep/reboot-coordinator/feed';
import { type Fleet, FleetKeys, statusOf, voterFault } from '@lockstep/reboot-coordinator/policy';
import type { ClusterBoard } from '../../../console/src/members/cluster-board.ts';
import { failureText } from '../../../console/src/page/wording.ts';
import { type FleetPicture, pictureOf } from './fleet-picture.ts';

/** Minimum interval between two updates of the fleet view. */
const updateMsMin = 100;
/** Minimum pause after an update, as a multiple of its duration. Keeps the page responsive for large fleets. */
const pauseFactor = 4;

/** Number of cells to add per frame. Drawing thousands of cells at once would block the page. */
const cellsPerFrame = 400;

/**
 * The state of the fleet view. The first time the view is opened, it starts to watch the records of the reboot
 * coordinator.
 */
export class FleetBoard {
  readonly #client: Client;
  readonly #cluster: ClusterBoard;
  readonly #changed: () => void;
  readonly #keys = new FleetKeys();
  #fleet: Fleet | undefined;
  #picture: FleetPicture | undefined;
  #fault: string | undefined;
  #chosen: string | undefined;
  #active: string | undefined;
  #only: HostSign | undefined;
  #isFollowing = false;
  readonly #closing = new AbortController();
  #cellsMax = cellsPerFrame;
  #isGrowing = false;
  #isDue = false;
  #nextUpdateAt = 0;

  constructor(client: Client, cluster: ClusterBoard, changed: () => void) {
    this.#client = client;
    this.#cluster = cluster;
    this.#changed = changed;
  }

  /** Undefined until all records and the member's time have been read. */
  get picture(): FleetPicture | undefined {
    return this.#picture;
  }

  /** The error of the last attempt to read the records. */
  get fault(): string | undefined {
    return this.#fault;
  }

  get chosen(): string | undefined {
    return this.#chosen;
  }

  get active(): string | undefined {
    return this.#active;
  }

  /** The filter for hosts; undefined shows all hosts. */
  get only(): HostSign | undefined {
    return this.#only;
  }

  choose(id: string | undefined): void {
    if (id === this.#chosen) return;
    this.#chosen = id;
    this.#active = id ?? this.#active;
    this.#changed();
  }

  showOnly(sign: HostSign | undefined): void {
    this.#only = sign;
    this.#changed();
  }

  keyOf(id: string): string {
    return this.#keys.host(id);
  }

  get cellsMax(): number {
    return this.#cellsMax;
  }

  drawMore(): void {
    if (this.#isGrowing) return;
    this.#isGrowing = true;
    requestAnimationFrame(() => {
      this.#isGrowing = false;
      this.#cellsMax += cellsPerFrame;
      this.#changed();
    });
  }

  /** Starts the watch when called for the first time. */
  open(): void {
    this.#cellsMax = cellsPerFrame;
    if (this.#isFollowing) return;
    this.#isFollowing = true;
    this.#run(this.#closing.signal).catch(() => {});
  }

  close(): void {
    this.#closing.abort();
  }

  refresh(): void {
    if (this.#isDue || this.#fleet === undefined) return;
    this.#isDue = true;
    setTimeout(() => this.#draw(), Math.max(0, this.#nextUpdateAt - performance.now()));
  }

  #draw(): void {
    this.#isDue = false;
    const { now } = this.#cluster.clock;
    if (this.#fleet === undefined || now === undefined) return;
    const begun = performance.now();
    const memberFault = memberFaultOf(this.#cluster);
    const what = { now, memberFault };
    this.#picture = pictureOf(statusOf(this.#fleet, what));
    const ended = performance.now();
    this.#nextUpdateAt = ended + Math.max(updateMsMin, (ended - begun) * pauseFactor);
    this.#changed();
  }

  /** After an error, the old view remains until all records were read again. */
  #run(signal: AbortSignal): Promise<void> {
    const feed = new FleetFeed(this.#client, this.#keys);
    const changed = (): void => {
      this.#fleet = feed.fleet;
      this.#fault = undefined;
      this.refresh();
    };
    return feed.follow(changed, signal, (error) => {
      this.#fault = failureText(error, 'read the records of the fleet');
      this.#changed();
    });
  }
}

/**
 * Returns why a host that runs a store member must wait, based on the status of the connected member only. The
 * coordinator checks all members.
 */
function memberFaultOf({ status, members }: ClusterBoard): string | undefined {
  if (status?.leaderId === null) return 'the members have no leader';
  const voters = members.filter(({ isLearner }) => !isLearner).length;
  return voters === 0 ? undefined : voterFault(voters);
}
