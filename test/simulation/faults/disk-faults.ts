import type { Random } from '../../../server/src/core/base/random.ts';
import type { SimDisk } from '../../../server/testing/sim-disk.ts';
import type { Coverage } from '../checks/coverage.ts';
import type { SimCluster } from '../cluster/sim-cluster.ts';
import type { SimHost } from '../cluster/sim-host.ts';

/** With more disks lost, a cluster of three would have no majority with its data. */
const lostMax = 1;
const operatorMs = 400;
const againMs = 100;

/**
 * Injects disk faults: a failed sync, a full disk, flipped bits, a lost disk. A process stops at a
 * failed sync or a full disk, and may restart; a member whose data is lost or damaged is replaced.
 */
export class DiskFaults {
  readonly #cluster: SimCluster;
  readonly #random: Random;
  readonly #coverage: Coverage;
  #replacements = 0;
  #isHealed = false;

  constructor(cluster: SimCluster, random: Random, coverage: Coverage) {
    this.#cluster = cluster;
    this.#random = random;
    this.#coverage = coverage;
  }

  failSync(host: SimHost): void {
    if (host.member === undefined) return;
    this.#cluster.log(`the next sync of ${host.name} fails`);
    host.mayFail.push({ why: /sync failed/, untilLife: host.life });
    host.disk.failNext('sync');
    this.#coverage.reach('sync failed');
  }

  fill(host: SimHost): void {
    if (host.member === undefined) return;
    this.#cluster.log(`the disk of ${host.name} is full`);
    // The disk may still be full after restarts.
    host.mayFail.push({ why: /no space left|ENOSPC/, untilLife: Number.POSITIVE_INFINITY });
    host.disk.capacityBytes = host.disk.usedBytes() + this.#random.below(4_000);
    this.#coverage.reach('disk full');
    const { disk } = host;
    this.#cluster.time.after(2_000 + this.#random.below(4_000), () => {
      disk.capacityBytes = Number.POSITIVE_INFINITY;
    });
  }

  flipBit(host: SimHost): void {
    if (!this.#mayLose(host)) return;
    const target = this.#random.pick(this.#oldBytes(host.disk));
    if (target === undefined) return;
    const { name, size } = target;
    this.#cluster.crash(host);
    if (!host.disk.list().includes(name)) return;
    const offset = this.#random.below(size);
    host.disk.flipBit(name, offset, this.#random.below(8));
    this.#cluster.log(`a bit is flipped in ${name} of ${host.name} at offset ${offset}`);
    this.#coverage.reach(name.startsWith('wal-') ? 'log damaged' : 'snapshot damaged');
    // A member verifies its disk only at the start, so later lives cannot fail because of this bit.
    host.mayFail.push({
      why: /is corrupt at offset|does not contain a snapshot/,
      untilLife: host.life + 1,
    });
    host.failed = () => this.#lost(host, 'member refused its damaged disk');
  }

  /**
   * Returns files that a crash cannot damage: snapshots, and the log without its tail, which may be
   * torn.
   */
  #oldBytes(disk: SimDisk): { name: string; size: number }[] {
    const found: { name: string; size: number }[] = [];
    for (const name of disk.list()) {
      const used = endOfContent(disk, name);
      if (name.startsWith('wal-') && used > 4_096) found.push({ name, size: used >> 2 });
      if (name.endsWith('.snap')) found.push({ name, size: used });
    }
    return found;
  }

  /** Restarts a member with an empty disk under its old id. */
  lose(host: SimHost): void {
    if (!this.#mayLose(host)) return;
    this.#cluster.crash(host);
    this.#cluster.loseDisk(host);
    this.#coverage.reach('disk lost');
    host.mayFail.push({
      why: /is bound to a different data directory/,
      untilLife: Number.POSITIVE_INFINITY,
    });
    host.failed = () => this.#lost(host, 'member with an empty disk refused');
  }

  /**
   * Sets a disk back to an earlier state. The other members have all entries, so no write may be
   * lost. Among other faults that is seldom so at a given moment, so both steps wait for one. The
   * world `disks` also erases the ends of logs.
   */
  setBack(host: SimHost): void {
    const mayLose = (): boolean => this.#mayLose(host);
    this.#when(0, mayLose, () => {
      const { disk } = host;
      const earlier = disk.copy();
      const isPossible = (): boolean => host.disk === disk && mayLose() && this.#isSpare(host);
      this.#when(200 + this.#random.below(4_000), isPossible, () => {
        const index = host.member?.raft.lastIndex ?? 0;
        this.#cluster.crash(host);
        disk.setBack(earlier);
        this.#cluster.setBack(host, index);
        this.#coverage.reach('disk set back');
        // A later start often meets another leader, which knows nothing of the entries that the
        // member had.
        if (!this.#random.oneIn(3)) this.#cluster.start(host);
      });
    });
  }

  /**
   * Runs `act` at the first moment after a delay at which it is possible, unless the faults end
   * before.
   */
  #when(afterMs: number, isPossible: () => boolean, act: () => void): void {
    this.#cluster.time.after(afterMs, () => {
      if (this.#isHealed) return;
      if (isPossible()) act();
      else this.#when(againMs, isPossible, act);
    });
  }

  /**
   * Returns true if the term and the entries of `host` are durable on all other members. Having
   * them in memory is not enough: a member that crashes before its sync would forget them too.
   */
  #isSpare({ member, memberId }: SimHost): boolean {
    const leader = this.#cluster.leader?.member?.raft;
    if (leader?.progress === undefined || member?.raft.term !== leader.term) return false;
    return [...leader.progress].every(
      ([id, { match }]) => id === memberId || match >= member.raft.lastIndex,
    );
  }

  heal(): void {
    this.#isHealed = true;
    for (const { disk } of this.#cluster.hosts) disk.capacityBytes = Number.POSITIVE_INFINITY;
  }

  #mayLose(host: SimHost): boolean {
    const { hosts, leader } = this.#cluster;
    const voters = leader?.member?.raft.membership.voters ?? [];
    const isSuspect = ({ isLost, failed, hadIndex, member }: SimHost): boolean =>
      isLost || failed !== undefined || hadIndex > (member?.raft.committed ?? 0);
    const isPlain = leader?.member?.raft.membership.outgoing.length === 0;
    const others = hosts.filter((one) => one !== host && voters.includes(one.memberId));
    return (
      isPlain &&
      voters.length >= 3 &&
      voters.includes(host.memberId) &&
      host.member !== undefined &&
      !host.paused &&
      // A founding member whose first writes were lost joins only when all founding members are up.
      others.every(({ member }) => member?.joined === true) &&
      // No other member may have lost its data: the remaining members must still have the record of
      // the lost member.
      hosts.filter(isSuspect).length < lostMax
    );
  }

  /** Replaces a member; retries until the change succeeds. */
  #lost(
    host: SimHost,
    how: 'member refused its damaged disk' | 'member with an empty disk refused',
  ): void {
    this.#coverage.reach(how);
    host.isLost = true;
    const successor = this.#cluster.addHost(`${host.name}${++this.#replacements + 1}`);
    this.#replace(host, successor);
  }

  #replace(host: SimHost, successor: SimHost): void {
    this.#cluster.time.after(operatorMs, () => {
      const membership = this.#cluster.leader?.member?.raft.membership;
      if (membership === undefined) return this.#replace(host, successor);
      const { voters, learners } = membership;
      const { memberId } = successor;
      if (voters.includes(memberId)) {
        this.#cluster.log(`${successor.name} has replaced ${host.name}`);
        this.#coverage.reach('member replaced');
        return;
      }
      if (learners.includes(memberId)) {
        this.#cluster.change([{ action: 'addVoter', member: memberId }]);
      } else {
        const out = { action: 'remove', member: host.memberId } as const;
        this.#cluster.change([out, { action: 'addLearner', member: memberId }], successor);
        if (successor.life === 0) this.#cluster.start(successor);
      }
      this.#replace(host, successor);
    });
  }
}

/** Returns the length of a file without the zeros at its end. */
export function endOfContent(disk: SimDisk, name: string): number {
  const file = disk.open(name, 'read');
  const end = file.read(0, file.size()).findLastIndex((byte) => byte !== 0) + 1;
  file.close();
  return end;
}
