/** Member b has moved to a new IP address, and member a still resolves its name to the old one. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { PeerLink, PeerLinkHandler, PeerNetwork } from '../../src/io-interfaces.ts';
import { peerInfoDefaults } from '../../src/member/membership/probe-peer-clusters.ts';
import { peerProtocolVersion } from '../../src/member/peers/frame.ts';
import { Links, type LinksEvents } from '../../src/member/peers/links.ts';

const stepsPerTick = 10;

/** Hosts with one port each. Words such as "old" stand for IP addresses. */
class Scene {
  readonly dns = new Map(Object.entries({ 'a:1': 'home', 'b:1': 'old' }));
  readonly blackHoles = new Set<string>();
  readonly listeners = new Map<string, (link: PeerLink) => PeerLinkHandler>();
  /** The IP addresses that were dialed without DNS. */
  readonly direct: string[] = [];
  readonly events: string[] = [];
  readonly addresses = { a: 'a:1', b: 'b:1', c: 'c:1' };
  latencySteps = 1;
  readonly #running = new Map<string, Links>();
  #packets: { at: number; deliver: () => void }[] = [];
  #now = 0;

  start(name: 'a' | 'b' | 'c', ip: string, { source = ip, clusterId = 'ours' } = {}): Links {
    const recordOf = (id: typeof name) => ({
      memberId: id,
      name: id,
      directoryId: id,
      peerAddress: this.addresses[id],
    });
    const table = name !== 'c' && clusterId === 'ours' ? [recordOf('a'), recordOf('b')] : [];
    const address = this.addresses[name];
    const answers = {
      quotaBytes: 1,
      diskBytes: () => 1,
      monotonicMs: () => 0,
      wallMs: () => 1,
      members: () => ({
        list: () => table,
        get: (id: string) => table.find(({ memberId }) => memberId === id),
      }),
      presence: () => ({ ...peerInfoDefaults, name, address, clusterId, stage: 'led' }),
      introduce: () => ({
        ...recordOf(name),
        protocol: peerProtocolVersion,
        clusterId,
        initialCluster: '',
        clientAddress: '',
        fresh: false,
        versions: { lowest: 1, highest: 1 },
        clusterVersion: 1,
      }),
    };
    const events = new Proxy(answers, {
      get: (known, key: string) => known[key] ?? (() => void this.events.push(`${ip} ${key}`)),
    });
    const links = new Links(this.#network(ip, source), events as LinksEvents);
    links.open();
    this.#running.set(ip, links);
    return links;
  }

  kill(ip: string): void {
    this.#running.get(ip)?.close();
    this.#running.delete(ip);
    this.listeners.delete(ip);
  }

  pass(ticks: number): void {
    for (let left = ticks * stepsPerTick; left > 0; left--) {
      if (++this.#now % stepsPerTick === 0) for (const one of this.#running.values()) one.tick();
      const due = this.#packets.filter(({ at }) => at <= this.#now);
      this.#packets = this.#packets.filter(({ at }) => at > this.#now);
      for (const { deliver } of due) deliver();
    }
  }

  #network(own: string, source: string): PeerNetwork {
    return {
      accept: (accept) => this.listeners.set(own, accept),
      dial: (address, handler, ip) => {
        if (ip !== undefined) this.direct.push(ip);
        const target = ip ?? this.dns.get(address) ?? '';
        const handlers: (PeerLinkHandler | undefined)[] = [handler];
        const send = (deliver: () => void): void => {
          if (this.blackHoles.has(own) || this.blackHoles.has(target)) return;
          this.#packets.push({ at: this.#now + this.latencySteps, deliver });
        };
        const end = (side: number, remoteIp: string): PeerLink => ({
          address,
          remoteIp,
          queuedBytes: () => 0,
          send: (frame) => send(() => handlers[1 - side]?.frame(frame)),
          close: () => {
            handlers[side] = undefined;
            send(() => handlers[1 - side]?.closed('closed'));
          },
        });
        send(() => {
          handlers[1] = this.listeners.get(target)?.(end(1, source));
          if (handlers[1] === undefined) handlers[0]?.closed('refused');
          else handlers[0]?.opened();
        });
        return end(0, target);
      },
    };
  }
}

const mute: PeerLinkHandler = { opened() {}, frame() {}, drained() {}, closed() {} };

const wrongHosts: Record<string, (scene: Scene, ip: string) => unknown> = {
  'refuses connections': () => {},
  'drops packets': (scene, ip) => scene.blackHoles.add(ip),
  'accepts connections and hangs': (scene, ip) => scene.listeners.set(ip, () => mute),
  'belongs to another member': (scene, ip) => scene.start('c', ip),
  'belongs to another cluster': (scene, ip) => scene.start('b', ip, { clusterId: 'theirs' }),
};

for (const [what, setUp] of Object.entries(wrongHosts)) {
  test(`a moved member is reached, and its death noticed immediately, if its old address ${what}`, () => {
    const scene = new Scene();
    setUp(scene, 'old');
    const a = scene.start('a', 'home');
    scene.pass(20);
    scene.start('b', 'new');
    scene.pass(4);
    assert.ok(a.isUp('b'));
    scene.pass(100);
    assert.ok(!scene.events.includes('home down'));

    scene.kill('new');
    scene.pass(0.1);
    a.peer('b')?.dialNow();
    scene.pass(0.1);
    assert.ok(a.isGone('b'));

    scene.dns.set('b:1', 'third');
    scene.start('b', 'third', { source: 'nat' });
    scene.pass(3);
    assert.ok(a.isUp('b'), 'DNS applies again');
  });

  test(`a member behind NAT is dialed as usual if its source address ${what}`, () => {
    const [withProbes, without] = ['b:1', '10.0.0.2:1'].map((address) => {
      const scene = new Scene();
      scene.addresses.b = address;
      setUp(scene, 'nat');
      const a = scene.start('a', 'home');
      scene.start('b', 'new', { source: 'nat' });
      const trace = Array.from({ length: 120 }, (_, tick) => {
        if (tick === 100) scene.dns.set(address, 'new');
        scene.pass(1);
        // The probed host sees a connection close, and must notice nothing else.
        const events = scene.events.splice(0).filter((event) => event !== 'nat incomingClosed');
        return [a.peer('b')?.problem, ...events];
      });
      assert.ok(a.isUp('b'));
      return { trace, probes: scene.direct.length };
    });
    assert.deepEqual(withProbes.trace, without.trace);
    assert.ok(withProbes.probes > 1 && withProbes.probes <= 11, `${withProbes.probes} probes`);
    assert.equal(without.probes, 0, 'an advertised IP address cannot be stale');
  });
}

test('a link to a host that vanished is replaced after one missed ping, on every move', () => {
  const scene = new Scene();
  const a = scene.start('a', 'home');
  for (const ip of ['old', 'new', 'third']) {
    const b = scene.start('b', ip);
    scene.pass(15);
    assert.ok(a.isUp('b') && b.hasLinkFrom('a'), ip);
    scene.blackHoles.add(ip);
    scene.kill(ip);
  }
});

test('a moved member is reached over a slow network', () => {
  const scene = new Scene();
  scene.latencySteps = 6 * stepsPerTick;
  const a = scene.start('a', 'home');
  scene.start('b', 'new');
  scene.pass(60);
  assert.ok(a.isUp('b'));
});

for (const [what, source, latencySteps] of [
  ['behind NAT', 'nat', 1],
  ['on a slow network', 'old', 6 * stepsPerTick],
] as const) {
  test(`a healthy member ${what} is never probed`, () => {
    const scene = new Scene();
    scene.latencySteps = latencySteps;
    const a = scene.start('a', 'home');
    scene.pass(15);
    scene.start('b', 'old', { source });
    scene.pass(200);
    assert.deepEqual([a.isUp('b'), scene.direct], [true, []]);
  });
}
