import assert from 'node:assert/strict';
import type { ByteString } from '@lockstep/client/protocol';
import { Random } from '../../../src/core/base/random.ts';
import type { MemberRecord } from '../../../src/core/cluster/member-table.ts';
import type { Entry } from '../../../src/core/raft/types.ts';
import type { PeerLink, PeerNetwork } from '../../../src/io-interfaces.ts';
import { openDirectory } from '../../../src/member/bootstrap.ts';
import { Member } from '../../../src/member/member.ts';
import {
  decodeFrame,
  encodeFrame,
  type HandshakeInfo,
  peerProtocolVersion,
} from '../../../src/member/peers/frame.ts';
import { SimDisk } from '../../../testing/sim-disk.ts';
import { SimNetwork } from '../../../testing/sim-network.ts';
import { SimClock, SimTime } from '../../../testing/sim-time.ts';
import { tightLimits } from '../tight-limits.ts';

const kibibyte = 1024;
const clusterId = '4711';
/** The id of a peer that is not a member. */
export const nonMemberId = '999';
const nonMemberAddress = 'x:2380';

interface Host {
  readonly record: MemberRecord;
  member: Member | undefined;
  failure: Error | undefined;
}

/**
 * Three members on a simulated network that also has a foreign peer. Every applied entry and every
 * leader is checked.
 */
export class FuzzedCluster {
  readonly time = new SimTime();
  readonly hosts: Host[];
  readonly #network: SimNetwork;
  readonly #foreignPeer: PeerNetwork;
  readonly #random: Random;
  readonly #links: (PeerLink | undefined)[] = [];
  readonly #applied = new Map<number, string>();
  readonly #leaders = new Map<number, string>();
  readonly #acknowledged = new Map<string, string>();
  /** Frames that the foreign peer sends after its welcome to members that connect to it. */
  replies: Uint8Array[] = [];
  #writes = 0;

  constructor(seed: number) {
    this.#random = new Random(seed);
    this.#network = new SimNetwork(this.time, new Random(seed));
    this.hosts = ['a', 'b', 'c'].map((name, at) => ({
      record: {
        memberId: String(at + 1),
        name,
        peerAddress: `${name}:2380`,
        clientAddress: '',
        directoryId: '',
      },
      member: undefined,
      failure: undefined,
    }));
    for (const host of this.hosts) this.#start(host);
    this.#foreignPeer = this.#network.host(nonMemberAddress, new SimClock(this.time));
    this.#foreignPeer.accept((link) => ({
      opened: () => {},
      frame: (bytes) => {
        if (decodeFrame(bytes).type !== 'hello') return;
        const self = this.introduction(nonMemberId);
        const limits = { quotaBytes: 2 ** 40, diskBytes: 2 ** 40 };
        link.send(encodeFrame({ type: 'welcome', self, wallMs: 0, ...limits }));
        for (const reply of this.replies) link.send(reply);
      },
      drained: () => {},
      closed: () => {},
    }));
    this.until(() => this.hosts.every(({ member }) => (member?.raft.leader ?? '') !== ''));
  }

  #start(host: Host): void {
    const { name, memberId, peerAddress } = host.record;
    const clock = new SimClock(this.time);
    const disk = new SimDisk({
      seed: this.#random.next(),
      schedule: (delayMs, run) => this.time.afterInside(delayMs, run),
    });
    const fail = (error: Error): void => {
      host.failure ??= error;
    };
    const identity = { clusterId, memberId, directoryId: `directory of ${name}`, name };
    const options = {
      identity,
      members: this.hosts.map(({ record }) => record),
      founding: true,
      segmentBytes: 16 * kibibyte,
      monotonicMs: () => clock.monotonicMs(),
      walFailed: fail,
    };
    openDirectory(disk, options, (error, recovered) => {
      if (recovered === undefined) return fail(error ?? new Error('recovery returned no state'));
      host.member = new Member(
        {
          name,
          memberId,
          clusterId,
          directoryId: identity.directoryId,
          initialCluster: 'a,b,c',
          peerAddress,
          clientAddress: `${name}:2379`,
          seed: this.#random.next(),
          incarnation: this.#random.next(),
          ...tightLimits,
          quotaBytes: 1024 * kibibyte,
          events: {
            happened: () => {},
            failed: fail,
            applied: (entry) => this.#checkApplied(entry),
          },
        },
        { clock, network: this.#network.host(peerAddress, clock) },
        recovered,
      );
      host.member.start();
    });
  }

  /** State machine safety: all members apply the same entry at an index. */
  #checkApplied(entry: Entry): void {
    if (!this.checksSafety) return;
    const what = `${entry.term} ${entry.kind} ${Buffer.from(entry.payload).toString('base64')}`;
    const other = this.#applied.get(entry.index);
    if (other === undefined) this.#applied.set(entry.index, what);
    else assert.equal(what, other, `entry ${entry.index} differs between members`);
  }

  /** False while the foreign peer claims to be a leader, because members must accept that claim. */
  checksSafety = true;

  /** Election safety: a term has at most one leader. */
  #checkLeaders(): void {
    if (!this.checksSafety) return;
    for (const { member, record } of this.hosts) {
      if (member?.raft.role !== 'leader') continue;
      const known = this.#leaders.get(member.raft.term) ?? record.memberId;
      assert.equal(record.memberId, known, `two leaders in term ${member.raft.term}`);
      this.#leaders.set(member.raft.term, known);
    }
  }

  get leader(): Host | undefined {
    return this.hosts
      .filter(({ member }) => member?.running === true && member.raft.role === 'leader')
      .sort((one, other) => (other.member?.raft.term ?? 0) - (one.member?.raft.term ?? 0))[0];
  }

  get term(): number {
    return Math.max(...this.hosts.map(({ member }) => member?.raft.term ?? 0));
  }

  introduction(memberId: string): HandshakeInfo {
    const record = this.hosts.find((host) => host.record.memberId === memberId)?.record;
    const name = record?.name ?? 'x';
    return {
      protocol: peerProtocolVersion,
      clusterId,
      initialCluster: 'a,b,c',
      memberId,
      directoryId: `directory of ${name}`,
      name,
      peerAddress: record?.peerAddress ?? nonMemberAddress,
      clientAddress: 'x:2379',
      fresh: false,
      // The foreign peer claims a newer version.
      versions: { lowest: 1, highest: record === undefined ? 9 : 1 },
      clusterVersion: record === undefined ? 9 : 1,
    };
  }

  /** Sends frames to a member on a new connection, after a hello frame as `memberId` if given. */
  say(to: number, memberId: string | undefined, frames: readonly Uint8Array[]): void {
    const { record } = this.hosts[to % this.hosts.length] ?? assert.fail('no such host');
    const link = this.#foreignPeer.dial(record.peerAddress, {
      opened: () => {
        if (memberId !== undefined) {
          const self = this.introduction(memberId);
          link.send(encodeFrame({ type: 'hello', to: record.memberId, self }));
        }
        for (const frame of frames) link.send(frame);
      },
      frame: () => {},
      drained: () => {},
      closed: () => {},
    });
    this.#links.push(link);
    if (this.#links.length > 40) this.#links.shift()?.close();
  }

  /** Proposes a write if there is a leader, and records its acknowledgment. */
  write(): void {
    const { member } = this.leader ?? {};
    if (member === undefined) return;
    const key = `w/${++this.#writes}` as ByteString;
    const value = `v${this.#writes}` as ByteString;
    const put = { key, value, lease: '0', prevKv: false, ignoreValue: false, ignoreLease: false };
    member.propose({ type: 'put', ...put }, (outcome) => {
      if (outcome.ok) this.#acknowledged.set(key, value);
    });
  }

  get acknowledged(): number {
    return this.#acknowledged.size;
  }

  advance(ms: number): void {
    const until = this.time.now + ms;
    while (this.time.nextAt !== undefined && this.time.nextAt <= until) {
      this.time.step();
      this.#checkLeaders();
    }
    this.time.moveTo(until);
  }

  /** @throws AssertionError if the condition is not met within a virtual minute. */
  until(condition: () => boolean): void {
    for (let ms = 0; ms < 60_000 && !condition(); ms += 100) this.advance(100);
    assert.ok(condition(), `the condition was not met: ${this.#describe()}`);
  }

  #describe(): string {
    return this.hosts
      .map(({ record, member, failure }) => {
        const place = `term ${member?.raft.term}, applied ${member?.appliedIndex}`;
        return `${record.name}: ${failure?.message ?? `${member?.raft.role} at ${place}`}`;
      })
      .join('; ');
  }

  /**
   * Checks that no member stopped, writes work, all states are equal, and no acknowledged write is
   * lost.
   */
  checkSound(): void {
    for (const { record, failure } of this.hosts) {
      assert.equal(failure, undefined, `${record.name} stopped: ${failure?.stack}`);
    }
    for (const link of this.#links.splice(0)) link?.close();
    const before = this.acknowledged;
    this.until(() => {
      this.write();
      return this.acknowledged > before;
    });
    this.until(() => {
      const places = this.hosts.map(({ member }) => member?.appliedIndex);
      return new Set(places).size === 1 && this.leader?.member?.proposals.count === 0;
    });
    const hashes = this.hosts.map(({ member }) => member?.machine.hash());
    assert.equal(new Set(hashes).size, 1, `states differ: ${hashes.join()}`);
    const store = this.hosts[0]?.member?.machine.store;
    for (const [key, value] of this.#acknowledged) {
      assert.equal(store?.get(key as ByteString)?.value, value, `${key} is lost`);
    }
  }

  close(): void {
    for (const { member } of this.hosts) member?.close();
  }
}
