/**
 * An operator who makes mistakes while repairing three members. There must never be a split brain,
 * and `member add` or `member replace` must bring each member back with its old settings.
 */
import assert from 'node:assert/strict';
import { Random } from '../../../server/src/core/base/random.ts';
import type { Member } from '../../../server/src/member/member.ts';
import { SimNetwork } from '../../../server/testing/sim-network.ts';
import { SimTime } from '../../../server/testing/sim-time.ts';
import { type Image, ServiceHost, type Site } from './service-host.ts';
import { Writer } from './writer.ts';

const writeEveryMs = 400;
const waitMsMax = 90_000;

/** Returns how often each mistake was made. @throws Error with the latest events. */
export function makeMistakes(seed: number): Promise<Record<string, number>> {
  return new Operator(seed).run();
}

class Operator {
  readonly #site: Site;
  readonly #hosts: readonly ServiceHost[];
  readonly #writer = new Writer();
  readonly #lines: string[] = [];
  readonly #backups: Image[] = [];

  readonly #mistakes: Readonly<Record<string, (host: ServiceHost) => Promise<void>>> = {
    'a member was wiped': (host) => this.#mistakeWith(host, undefined),
    'one member was restored': (host) =>
      this.#mistakeWith(host, this.#site.random.pick(this.#backups)),
    'one member was recovered': (host) => this.#mistakeWith(host, imageOf(host)),
    'old members returned after a restore': (host) =>
      this.#beginAnew(host, this.#site.random.pick(this.#backups)),
    'old members returned after a recovery': (host) => this.#beginAnew(host, imageOf(host)),
    'old members started with a recovered one': (host) => this.#startTogether(host),
    'a member was recovered behind a partition': (host) => this.#recoverUnseen(host),
  };

  constructor(seed: number) {
    const [time, random] = [new SimTime(), new Random(seed)];
    const network = new SimNetwork(time, new Random(random.next()));
    network.faults.delayMsMax = random.pick([1, 5, 40]);
    this.#site = {
      time,
      random,
      network,
      trace: (line) => this.#lines.push(`${time.now} ${line}`),
    };
    const initialCluster = 'a=a.test:2380,b=b.test:2380,c=c.test:2380';
    const isGrown = random.oneIn(2);
    this.#hosts = ['a', 'b', 'c'].map((name) => {
      const grown = name === 'a' ? {} : { join: 'a.test:2380' };
      return new ServiceHost(this.#site, name, isGrown ? grown : { initialCluster });
    });
  }

  async run(): Promise<Record<string, number>> {
    const { random, trace } = this.#site;
    const counts = Object.fromEntries(Object.keys(this.#mistakes).map((name) => [name, 0]));
    for (const host of this.#hosts) host.start();
    this.#keepWriting();
    await this.#repair();
    for (let round = 0; round < 3; round++) {
      const host = random.pick(this.#hosts);
      this.#backups.push({ ...imageOf(host), index: 1, term: 1 });
      await this.#wait(2 * writeEveryMs);
      const [name, mistake] = random.pick(Object.entries(this.#mistakes));
      // The same repair must work a second time.
      for (let times = random.pick([1, 1, 2]); times > 0; times--) {
        trace(`${name}: ${host.name}`);
        await mistake(host);
        await this.#repair();
        counts[name] = (counts[name] ?? 0) + 1;
      }
    }
    return counts;
  }

  /** Starts one member empty or from an image, while the others work. */
  async #mistakeWith(host: ServiceHost, image: Image | undefined): Promise<void> {
    host.kill();
    if (image === undefined) host.wipe();
    else await this.#finish(host.beginFrom(image));
    const others = this.#others(host);
    await this.#untilServed(others);
    host.start(this.#site.random.below(3_000));
    if (this.#site.random.oneIn(3)) return;
    await this.#outlast(others);
  }

  async #beginAnew(host: ServiceHost, image: Image): Promise<void> {
    await this.#stopAllFor(host, image);
    host.start();
    await this.#untilServed([host]);
    for (const old of this.#others(host)) old.start(this.#site.random.below(3_000));
    await this.#outlast([host]);
  }

  /** Either cluster may win. */
  async #startTogether(host: ServiceHost): Promise<void> {
    await this.#stopAllFor(host, imageOf(host));
    host.start();
    for (const old of this.#others(host)) old.start(this.#site.random.below(3_000));
    await this.#wait(10_000);
  }

  /** Nothing can prevent this split brain. The majority must report it and survive a restart. */
  async #recoverUnseen(host: ServiceHost): Promise<void> {
    const { network, random } = this.#site;
    const [image, others] = [imageOf(host), this.#others(host)];
    host.kill();
    // The writer does not know this process.
    const stray = new ServiceHost(this.#site, host.name, {});
    await this.#finish(stray.beginFrom(image));
    for (const { address } of others) network.cut(address, host.address);
    stray.start();
    await this.#until('the second store begins', () => stray.member?.raft.role === 'leader');
    network.heal();
    const reports = ({ member }: ServiceHost): boolean =>
      /split brain/.test(member?.problems().join() ?? '');
    await this.#until('all report the second store', () => [stray, ...others].every(reports));
    const restarted = random.pick(others);
    restarted.kill();
    restarted.start(random.below(5_000));
    await this.#untilServed(others);
    stray.kill();
    await this.#until('the reports end', () => !others.some(reports));
    host.wipe();
    host.start();
  }

  async #stopAllFor(host: ServiceHost, image: Image): Promise<void> {
    for (const one of this.#hosts) one.kill();
    await this.#finish(host.beginFrom(image));
    this.#writer.acceptLoss();
  }

  /**
   * Leaves the mistake unnoticed for a while, during which the legitimate members may lose power.
   */
  async #outlast(right: readonly ServiceHost[]): Promise<void> {
    await this.#wait(7_000);
    if (this.#site.random.oneIn(2)) {
      for (const host of right) {
        host.kill();
        host.start(8_000);
      }
    }
    await this.#untilServed(right);
  }

  async #repair(): Promise<void> {
    await this.#until('there is a leader', () => this.#leader !== undefined);
    for (const host of this.#hosts) {
      await this.#until(`${host.name} votes`, () => this.#invite(host), 500);
    }
    await this.#untilServed(this.#hosts);
  }

  /** Runs `member add` or `member replace` if necessary. Returns true once the host votes. */
  #invite({ address: peerAddress, member }: ServiceHost): boolean {
    const leader = this.#leader;
    if (leader === undefined) return false;
    const here = leader.machine.members.list().filter((one) => one.peerAddress === peerAddress);
    if (here.some(({ promotion, directoryId }) => promotion || directoryId === '')) return false;
    const [old] = here;
    if (old !== undefined && old.directoryId === member?.options.directoryId) return true;
    leader.membership.request(
      old === undefined
        ? { action: 'add', peerAddress, learner: false }
        : { action: 'replace', peerAddress, memberId: old.memberId },
      () => {},
    );
    return false;
  }

  get #leader(): Member | undefined {
    return this.#hosts.find(({ member }) => member?.raft.role === 'leader')?.member;
  }

  #others(host: ServiceHost): ServiceHost[] {
    return this.#hosts.filter((other) => other !== host);
  }

  #keepWriting(): void {
    for (const host of this.#hosts) void this.#writer.write(host);
    this.#site.time.after(writeEveryMs, () => this.#keepWriting());
  }

  #untilServed(hosts: readonly ServiceHost[]): Promise<void> {
    const { served } = this.#writer;
    served.clear();
    return this.#until('the right members serve', () => hosts.every((host) => served.has(host)));
  }

  async #finish(work: Promise<void>): Promise<void> {
    await Promise.all([work, this.#wait(500)]);
  }

  async #until(what: string, isReached: () => boolean, everyMs = 100): Promise<void> {
    for (let waitedMs = 0; !isReached(); waitedMs += everyMs) {
      if (waitedMs > waitMsMax) this.#fail(`waited in vain until ${what}`);
      await this.#wait(everyMs);
    }
  }

  async #wait(ms: number): Promise<void> {
    const stepMs = 20;
    for (let left = ms; left > 0; left -= stepMs) {
      this.#site.time.advance(stepMs);
      // The start of a member uses promises.
      await new Promise((resolve) => setImmediate(resolve));
    }
    if (this.#writer.violation !== undefined) this.#fail(this.#writer.violation);
  }

  #fail(rule: string): never {
    throw new Error([rule, ...this.#lines.slice(-50)].join('\n'));
  }
}

function imageOf({ member }: ServiceHost): Image {
  assert.ok(member !== undefined);
  const chunks = Array.from(member.machine.image().chunks(), (chunk) => chunk.slice());
  const { index, term } = member.position();
  return { clusterId: member.options.clusterId, chunks, index, term };
}
