import { unsupportedReason } from '../../core/cluster/cluster-version.ts';
import type { MemberTable } from '../../core/cluster/member-table.ts';
import type { Message } from '../../core/raft/message.ts';
import type { PeerNetwork } from '../../io-interfaces.ts';
import type { RequestTotals } from '../../metrics/metric-types.ts';
import { type HandshakeInfo, type PeerFrame, type PeerInfo, peerProtocolVersion } from './frame.ts';
import { IncomingLink, type Refusal } from './incoming-link.ts';
import { checkMessage, checkSnapshotMeta } from './message-check.ts';
import { Peer } from './outgoing-link.ts';

const incomingLinksMax = 64;

export interface LinksEvents {
  /** The configured quota of this member. */
  readonly quotaBytes: number;
  /** Returns the largest snapshot that the disk of this member allows. */
  diskBytes(): number;
  unhealthy(): string | undefined;
  monotonicMs(): number;
  wallMs(): number;
  timeReported(peer: Peer, wallMs: number): void;
  introduce(): HandshakeInfo;
  presence(): PeerInfo;
  /** Called when a link to or from a process with another cluster's data was rejected. */
  foreignPeerSeen(address: string): void;
  members(): MemberTable;
  appliedIndex(): number;
  /**
   * Returns true if the member is still in the Raft configuration, even if it was removed from the
   * member table.
   */
  isInRaftConfiguration(memberId: string): boolean;
  /** The current term, and whether this member leads. */
  raftStatus(): { readonly term: number; readonly leads: boolean };
  /** Called with the Raft messages of an accepted peer. */
  messages(messages: readonly Message[]): void;
  /**
   * Called with a snapshot frame, an inquiry, a membership change or a handoff from a member that
   * dialed.
   */
  request(incoming: IncomingLink, frame: PeerFrame): void;
  /** Called when a process that is not a member yet requests the list of members. */
  lookedUp(incoming: IncomingLink): void;
  /** Called with the reply to a frame that this member sent. */
  answer(peer: Peer, frame: PeerFrame): void;
  up(peer: Peer, other: HandshakeInfo): void;
  down(peer: Peer): void;
  dialFailed(peer: Peer): void;
  unreachable(peer: Peer): void;
  incomingClosed(incoming: IncomingLink): void;
  /** Called when this member refused the link of another member. */
  refusedIncoming(other: HandshakeInfo, refusal: Refusal): void;
  /** Called when the cluster version is higher than this build supports. */
  outdated(sentence: string): void;
  /** Called when another member refused the link of this member. */
  refused(peer: Peer, refusal: Refusal & { readonly fresh: boolean }): void;
  /** Called when all data for the peer has left the socket buffer. */
  drained(peer: Peer): void;
}

/** The links to and from the other members, and the rules for accepting them. */
export class Links {
  readonly #network: PeerNetwork;
  readonly #events: LinksEvents;
  readonly #peers = new Map<string, Peer>();
  readonly #incoming = new Set<IncomingLink>();
  /** Returns this member's request counts, which are sent to its peers with each ping. */
  requestTotals: (() => RequestTotals) | undefined;
  /**
   * The IDs of peers that connected to this member but aren't in the member table; at most
   * `incomingLinksMax`.
   */
  readonly #unknownDialers = new Set<string>();
  /** Members in the table at the last `sync`. */
  readonly #listed = new Set<string>();
  /** The handshake that each connected peer sent, by member ID. */
  readonly #handshakes = new Map<string, HandshakeInfo>();

  constructor(network: PeerNetwork, events: LinksEvents) {
    this.#network = network;
    this.#events = events;
  }

  /** Starts to accept links, and dials all members in the table. */
  open(): void {
    this.#network.accept((link) => {
      const incoming = new IncomingLink(link, {
        quotaBytes: this.#events.quotaBytes,
        diskBytes: () => this.#events.diskBytes(),
        unhealthy: () => this.#events.unhealthy(),
        wallMs: () => this.#events.wallMs(),
        introduce: () => this.#events.introduce(),
        presence: () => this.#events.presence(),
        hello: (other, to) => {
          const refusal = this.#refusalOf(other, to);
          if (refusal !== undefined) this.#events.refusedIncoming(other, refusal);
          this.#noteForeignPeer(other.peerAddress, refusal, other);
          return refusal;
        },
        traffic: (memberId) => this.#peers.get(memberId)?.traffic,
        lookedUp: (incoming) => this.#events.lookedUp(incoming),
        received: (from, frame) => this.#received(from, frame),
        closed: (closed) => {
          this.#incoming.delete(closed);
          this.#events.incomingClosed(closed);
          if (this.#unknownDialers.delete(closed.memberId)) this.sync();
        },
      });
      if (this.#incoming.size >= incomingLinksMax) link.close();
      else this.#incoming.add(incoming);
      return incoming.handler();
    });
    this.sync();
  }

  /** Dials the members added to the table, and closes the links to removed members. */
  sync(): void {
    const self = this.#events.introduce();
    const wanted = new Set(this.#unknownDialers);
    for (const { memberId } of this.#events.members().list()) {
      if (memberId === self.memberId) continue;
      wanted.add(memberId);
      this.#listed.add(memberId);
    }
    for (const peer of [...this.#peers.values()]) {
      // The removed member may still be needed for the quorum that leaves the joint configuration.
      if (wanted.has(peer.id) || this.#events.isInRaftConfiguration(peer.id)) continue;
      // Report a removal only to peers that were in the table. An unlisted one may be new, with its
      // addition not yet applied here.
      if (this.#listed.delete(peer.id)) this.#notifyRemoved(peer.id);
      peer.close('it is no longer a member');
      this.#peers.delete(peer.id);
    }
    for (const id of wanted) if (!this.#peers.has(id)) this.#peers.set(id, this.#createPeer(id));
  }

  /**
   * Returns a member's possible addresses: the one in the member table, and the one in its
   * handshake. They differ until an address change is applied.
   */
  #addressesOf(memberId: string): string[] {
    const addresses = new Set<string>();
    const record = this.#events.members().get(memberId);
    if (record !== undefined) addresses.add(record.peerAddress);
    for (const incoming of this.#incoming) {
      if (incoming.memberId === memberId) addresses.add(incoming.peerAddress);
    }
    // A replacement may have the address of the member that it replaces, and must not dial itself.
    addresses.delete(this.#events.introduce().peerAddress);
    return [...addresses];
  }

  /**
   * Notifies a member of its removal, because the log entry with the removal may no longer reach
   * that member.
   */
  #notifyRemoved(memberId: string): void {
    const asOf = this.#events.appliedIndex();
    for (const incoming of this.#incoming) {
      if (incoming.memberId !== memberId) continue;
      incoming.answer({ type: 'inquiryReply', registeredDirectory: '', isMember: false, asOf });
    }
  }

  #createPeer(memberId: string): Peer {
    return new Peer(memberId, this.#network, {
      monotonicMs: () => this.#events.monotonicMs(),
      addresses: () => this.#addressesOf(memberId),
      source: () => this.#linkFrom(memberId)?.source,
      presence: () => this.#events.presence(),
      introduce: () => this.#events.introduce(),
      requestTotals: () => this.requestTotals?.(),
      timeReported: (peer, wallMs) => this.#events.timeReported(peer, wallMs),
      welcomed: (peer, other) => {
        this.#handshakes.set(peer.id, other);
        const problem = this.#problem(other);
        this.#noteForeignPeer(peer.address, problem, other);
        return problem?.sentence;
      },
      refused: (peer, refusal) => {
        this.#noteForeignPeer(peer.address, refusal, refusal);
        this.#events.refused(peer, refusal);
      },
      up: (peer) => {
        const other = this.#handshakes.get(peer.id);
        if (other !== undefined) this.#events.up(peer, other);
      },
      down: (peer) => {
        this.#handshakes.delete(peer.id);
        this.#events.down(peer);
      },
      dialFailed: (peer) => this.#events.dialFailed(peer),
      unreachable: (peer) => this.#events.unreachable(peer),
      answer: (peer, frame) => this.#events.answer(peer, frame),
      drained: (peer) => this.#events.drained(peer),
    });
  }

  #noteForeignPeer(address: string, refusal: Refusal | undefined, other: { fresh: boolean }): void {
    const isForeign = refusal?.kind === 'cluster' || refusal?.kind === 'wiped';
    // For an empty founding member, a wrong member ID also warrants a probe, because all the
    // members in its settings may have been replaced.
    const isOutdated = refusal?.kind === 'member' && this.#events.presence().stage === 'empty';
    if ((isForeign || isOutdated) && !other.fresh) this.#events.foreignPeerSeen(address);
  }

  #refusalOf(other: HandshakeInfo, to: string): Refusal | undefined {
    const self = this.#events.introduce();
    const problem = this.#problem(other);
    if (problem !== undefined) return problem;
    if (to !== self.memberId) {
      return {
        kind: 'member',
        sentence: `this is member ${self.name} (${self.memberId}), not ${to}; check the configured peer addresses`,
      };
    }
    // Close any older link from the same member. Each member dials only one, so it is dead or
    // unused.
    for (const incoming of [...this.#incoming])
      if (incoming.memberId === other.memberId) incoming.close();
    if (this.#events.members().get(other.memberId) === undefined) {
      // The dialer may be the leader, whose entries will update the member table: dial back to send
      // replies.
      this.#unknownDialers.add(other.memberId);
      this.sync();
    }
    const peer = this.#peers.get(other.memberId);
    if (peer !== undefined && !peer.isUp) peer.redialSoon();
    return undefined;
  }

  /** Returns why the link must be refused, or undefined. */
  #problem(other: HandshakeInfo): Refusal | undefined {
    const self = this.#events.introduce();
    if (other.protocol !== peerProtocolVersion) {
      return {
        kind: 'protocol',
        sentence: `${other.name} uses peer protocol ${other.protocol}, but this build uses ${peerProtocolVersion}`,
      };
    }
    if (other.clusterId !== self.clusterId) {
      return { kind: 'cluster', sentence: clusterMismatch(other, self) };
    }
    if (other.memberId === self.memberId) {
      return {
        kind: 'name',
        sentence: `two processes are running as member ${self.name}; stop one of them`,
      };
    }
    // Check the data directory only for listed members. An unlisted one may be new, since the local
    // table can lag.
    const record = this.#events.members().get(other.memberId);
    const isBound = record !== undefined && record.directoryId !== '';
    if (isBound && record.directoryId !== other.directoryId) {
      return { kind: 'wiped', sentence: wipedDiskMessage(record.name) };
    }
    return this.#versionProblem(self, other, record !== undefined);
  }

  /**
   * The cluster version never decreases, so a member that does not support it cannot continue. If
   * the other member is too old, its link is refused. If this member is too old, it stops, but only
   * if the version is reported by a member in the table with the right data directory, because any
   * process can dial. In all other cases one of the members may lag, and the link is retried.
   */
  #versionProblem(
    self: HandshakeInfo,
    other: HandshakeInfo,
    isMember: boolean,
  ): Refusal | undefined {
    let sentence: string | undefined;
    if (other.versions.highest < self.clusterVersion) sentence = unsupportedVersion(other, self);
    else if (self.versions.highest < other.clusterVersion) {
      sentence = unsupportedVersion(self, other);
      if (sentence !== undefined && isMember) this.#events.outdated(sentence);
    } else if (isTooNew(other, self)) sentence = tooNewMessage(other, self);
    else if (isTooNew(self, other)) sentence = tooNewMessage(self, other);
    if (sentence === undefined) return undefined;
    return { kind: 'protocol', sentence };
  }

  #received(incoming: IncomingLink, frame: PeerFrame): void {
    const unknownDialer = this.#unknownDialers.has(incoming.memberId);
    if (frame.type === 'messages') {
      const { memberId: to, versions, clusterVersion } = this.#events.introduce();
      const link = {
        from: incoming.memberId,
        to,
        clusterVersion,
        highestVersion: versions.highest,
        unknownDialer,
        ...this.#events.raftStatus(),
      };
      for (const message of frame.messages) checkMessage(message, link);
      this.#events.messages(frame.messages);
      return;
    }
    if (frame.type === 'handoff' && unknownDialer) return;
    if (frame.type === 'snapshotBegin') checkSnapshotMeta(frame, unknownDialer);
    this.#events.request(incoming, frame);
  }

  peer(id: string): Peer | undefined {
    return this.#peers.get(id);
  }

  /** Returns true if the link on which this member sends to another one is open. */
  isUp(id: string): boolean {
    return this.peer(id)?.isUp === true;
  }

  peers(): readonly Peer[] {
    return [...this.#peers.values()];
  }

  /** Yields each connected peer with its handshake. */
  *up(): Iterable<{ peer: Peer; other: HandshakeInfo }> {
    for (const peer of this.#peers.values()) {
      const other = this.#handshakes.get(peer.id);
      if (peer.isUp && other !== undefined) yield { peer, other };
    }
  }

  /**
   * Returns true if a member has closed its link and refuses new ones, so its process has probably
   * exited.
   */
  isGone(memberId: string): boolean {
    return this.peer(memberId)?.hasFailedDial === true && !this.hasLinkFrom(memberId);
  }

  /** Returns true if the link on which another member sends to this one is open. */
  hasLinkFrom(memberId: string): boolean {
    return this.#linkFrom(memberId) !== undefined;
  }

  #linkFrom(memberId: string): IncomingLink | undefined {
    return [...this.#incoming].find((incoming) => incoming.memberId === memberId);
  }

  /** Returns the peers that were dialed and have no link. */
  down(): Peer[] {
    return [...this.#peers.values()].filter(({ isUp, address }) => !isUp && address !== '');
  }

  /** Returns a message for each unreachable peer. */
  problems(): string[] {
    return this.down().map((peer) => this.problemOf(peer));
  }

  problemOf(peer: Peer): string {
    // A member has no name until it has started.
    const name = this.#events.members().get(peer.id)?.name ?? peer.id;
    const peerLabel = name === '' ? peer.address : `${name} at ${peer.address}`;
    return `not connected to ${peerLabel}: ${peer.problem || 'still connecting'}`;
  }

  tick(): void {
    for (const incoming of [...this.#incoming]) incoming.tick();
    for (const peer of this.#peers.values()) peer.tick();
  }

  /**
   * Tells the other members about the disk and the health of this member, without waiting for their
   * pings.
   */
  announce(): void {
    for (const incoming of this.#incoming) incoming.pong();
  }

  post(message: Message): void {
    this.#peers.get(message.to)?.post(message);
  }

  flush(): void {
    for (const peer of this.#peers.values()) peer.flush();
  }

  close(): void {
    for (const peer of this.#peers.values()) peer.close('this member is shutting down');
    this.#peers.clear();
    for (const incoming of [...this.#incoming]) incoming.close();
  }
}

function clusterMismatch(other: HandshakeInfo, self: HandshakeInfo): string {
  const both = `${other.name} and ${self.name} belong to different clusters`;
  if (other.initialCluster === self.initialCluster) {
    return (
      `${both}, although both list the members ${self.initialCluster}. All members must use the ` +
      'same --initial-cluster-token, and their data directories must come from the same cluster'
    );
  }
  return (
    `${both}: one lists the members ${other.initialCluster}, and the other ` +
    `lists ${self.initialCluster}. All members of a new cluster must use ` +
    'the same --initial-cluster (or DNS records) and the same cluster token'
  );
}

/** Returns why a build does not support the cluster version of another member, or undefined. */
function unsupportedVersion(
  { name, versions }: HandshakeInfo,
  other: HandshakeInfo,
): string | undefined {
  return unsupportedReason(versions, versionOf(other), `the build running on ${name}`);
}

/**
 * True if a member without state would start at a higher cluster version than that of the other
 * member.
 */
function isTooNew(one: HandshakeInfo, other: HandshakeInfo): boolean {
  return one.clusterVersion === 0 && one.versions.lowest > versionOf(other);
}

function tooNewMessage(one: HandshakeInfo, other: HandshakeInfo): string | undefined {
  if (other.clusterVersion > 0) return unsupportedVersion(one, other);
  return (
    `cannot form a new cluster: ${one.name} would start at cluster version ${one.versions.lowest}, ` +
    `but ${other.name} at version ${other.versions.lowest}; start all members with the same build`
  );
}

/**
 * Returns the cluster version of a member's state. A new cluster starts at the lowest version of
 * the build.
 */
function versionOf({ clusterVersion, versions }: HandshakeInfo): number {
  return clusterVersion === 0 ? versions.lowest : clusterVersion;
}

export function joinAdvice({ name, address }: Pick<PeerInfo, 'name' | 'address'>): string {
  return (
    `To join that cluster, run "lockstep member replace ${name}" there (or "lockstep member ` +
    `add ${name} --peer-address ${address}" if ${name} is not a member yet), then restart this member`
  );
}

export function wipedDiskMessage(name: string): string {
  return (
    `the ID of member ${name} is bound to a different data directory. A member that lost its disk cannot ` +
    'rejoin with its old ID, because its votes and acknowledged log entries are gone. Restore the old ' +
    `directory, or run "lockstep member replace ${name}" against the other members and restart this one. ` +
    'If a majority of the members lost their disks, see "lockstep member recover --help" instead'
  );
}

export function removedMessage(name: string): string {
  return (
    `member ${name} was removed from the cluster, so stop and disable its service. To add this host again, ` +
    `run "lockstep member add ${name} --peer-address HOST:PORT" against the other members and restart ` +
    'this one, or invite it if you created the cluster with "member init"'
  );
}
