import { randomBytes } from 'node:crypto';
import { messageOf } from '@lockstep/client/internal/base';
import { refuseUnfinished, setAsideForReplacement } from '../backup/replace-member-files.ts';
import { type MemberConfig, splitAddress } from '../config/config.ts';
import { stateBytesMax } from '../config/member.ts';
import { collectGarbage } from '../io/collect-garbage.ts';
import { type DirectoryLock, lockDirectory } from '../io/directory-lock.ts';
import type { SystemCredentials } from '../io/passwords-and-tokens.ts';
import { SystemClock } from '../io/system-clock.ts';
import { rethrowWithAdvice, SystemDisk } from '../io/system-disk.ts';
import { TcpPeerNetwork } from '../io/tcp-peer-network.ts';
import { latestMembers, type Recovered } from '../member/bootstrap.ts';
import type { MemberEvent, MemberEvents } from '../member/log-events.ts';
import { Member } from '../member/member.ts';
import { handOver } from '../member/membership/leader-handover.ts';
import { MemberStore } from '../member/store.ts';
import { MemberService } from '../service/member-service.ts';
import { SchemaThread } from '../service/schemas/schema-thread.ts';
import { version } from '../version.ts';
import { openTls, refusalLogger } from './certificates.ts';
import { type Closers, closeAll, openClientPort, serveClients } from './client-port.ts';
import { enableAuth } from './enable-auth.ts';
import { hasPeers, type ManagedHost } from './explicit-bootstrap.ts';
import { heapBytesMax } from './heap-limit.ts';
import { serveLocalBackups } from './local-backups.ts';
import { type Log, openServeLog } from './logger.ts';
import { memberOptions, requestLimitsOf } from './member-options.ts';
import {
  addressesKnownTo,
  openOrReplaceData,
  prepareReplacement,
  SuccessorError,
} from './member-replacement.ts';
import { monitorDataFiles } from './monitor-data-files.ts';
import { openAuditLog } from './open-audit-log.ts';
import type { StartupContext } from './open-data-directory.ts';
import { openSlowRequestLog } from './open-slow-request-log.ts';
import { listenForPeers, PeerPortGuard } from './peer-port.ts';
import { openCredentials, refuseEtcdDirectory } from './preflight.ts';
import { saveShutdownSnapshot } from './shutdown-snapshot.ts';

export interface RunningMember extends AsyncDisposable {
  readonly config: MemberConfig;
  /** The host:port that clients connect to, with port 0 replaced by the bound port. */
  readonly clientAddress: string;
  /** The host:port that other members connect to, with port 0 replaced by the bound port. */
  readonly peerAddress: string;
  /** Resolves once the cluster has a leader and the member can serve all requests. */
  readonly ready: Promise<void>;
  /** Resolves with the reason if the member fails. */
  readonly failed: Promise<Error>;
  /** Reloads changed certificate files now instead of at the next connection. Never rejects. */
  reloadCertificates(): Promise<void>;
  /**
   * Shuts down gracefully: transfers leadership, closes watches and completes in-flight requests.
   * Never rejects. Repeated calls return the same promise.
   */
  close(): Promise<void>;
}

/** Like `startMember`, but with a resolved configuration. Logs to standard output by default. */
export async function runMember(
  config: MemberConfig,
  log: Log = openServeLog(config),
  managed?: ManagedHost,
): Promise<RunningMember> {
  try {
    return await openMember(config, log, managed);
  } catch (error) {
    log.process('failed', messageOf(error));
    throw error;
  }
}

interface MemberHost {
  readonly log: Log;
  readonly disk: SystemDisk;
  readonly lock: DirectoryLock;
  readonly credentials: SystemCredentials;
  readonly closers: Closers;
  readonly managed: ManagedHost | undefined;
}

async function openMember(
  config: MemberConfig,
  log: Log,
  managed: ManagedHost | undefined,
): Promise<RunningMember> {
  refuseEtcdDirectory(config.dataDir);
  const credentials = await openCredentials(config);
  const disk = new SystemDisk(config.dataDir);
  const warn = (message: string): void => log.process('configured', message);
  const lock = await lockDirectory(config.dataDir, warn).catch(rethrowWithAdvice(disk));
  const closers: Closers = [() => lock.release(), () => credentials.close()];
  try {
    return await serveMember(config, { log, disk, lock, credentials, closers, managed });
  } catch (error) {
    await closeAll(closers);
    throw error;
  }
}

async function serveMember(config: MemberConfig, host: MemberHost): Promise<RunningMember> {
  const { log, disk, credentials, closers, managed } = host;
  const clock = new SystemClock();
  const tls = await openTls(config, log);
  closers.push(async () => tls.close());
  const refused = refusalLogger(log);
  const unverified = config.peerAllowPlaintext ? refusalLogger(log, 'peer_unverified') : undefined;
  const network = new TcpPeerNetwork({ tls: tls.peer, refused, unverified });
  closers.push(() => network.close());
  const boundPeerAddress = await listenForPeers(network, config);
  let member: Member | undefined;
  const data: StartupContext = {
    disk,
    clock,
    network,
    log,
    walFailed: (error) => member?.fail(error),
    refuseUnfinished: () => refuseUnfinished(disk),
    setAside: () => setAsideForReplacement(config.dataDir),
    bound: (address) => withPort(address, boundPeerAddress),
    whyNoBootstrap: managed?.whyNoBootstrap,
  };
  const { recovered, peerAddress: advertised } = await openOrReplaceData(config, data);
  const peerPort = new PeerPortGuard(config, { network, log }, boundPeerAddress);
  await peerPort.prepare(recovered);
  // Open the port before the member starts, because the member announces its client address.
  const port = await openClientPort(config, tls, refused, closers);
  const clientAddress = withPort(config.advertise, port.address);
  const lifecycle = new MemberLifecycle(log, closers);
  const individual = {
    clientAddress,
    peerAddress: advertised,
    seed: randomBytes(4).readUInt32LE(),
    incarnation: randomBytes(6).readUIntLE(0, 6),
    stateBytesMax: stateBytesMax(heapBytesMax()),
    peerPort,
  };
  const options = memberOptions(config, recovered, individual, lifecycle);
  const running = new Member(options, { clock, network, collectGarbage }, recovered);
  member = running;
  if (managed !== undefined) trackMembership(managed, running, recovered, lifecycle);
  const closeMember = (): Promise<void> => new Promise((resolve) => running.close(resolve));
  lifecycle.beforeClosing = async (error) => {
    await closeMember();
    return prepareReplacement(error, config, data, addressesKnownTo(running));
  };
  closers.push(closeMember, monitorDataFiles(disk.location, running.health));
  // Runs after the clients have left, so that it delays none of them.
  closers.push(() => saveShutdownSnapshot(running, lifecycle.stoppingSinceMs));
  const schemaValidator = new SchemaThread();
  closers.push(() => schemaValidator.close());
  const store = new MemberStore(running);
  closers.push(peerPort.follow(store, () => running.machine.members.list().length));
  const audit = openAuditLog(log, clock, closers);
  serveLocalBackups(host.lock, store, () => credentials.generateSecret(), audit);
  const service = new MemberService({
    audit,
    slowRequests: openSlowRequestLog(log, clock, closers),
    schemaValidator,
    limits: requestLimitsOf(config),
    store,
    version,
    credentials,
    needsAuth: config.rootPassword !== undefined || config.requiresAuth === true,
    onInternalError: (error) => log.internalError(error),
  });
  const served = { service, port, clock, advertise: clientAddress };
  const { address } = await serveClients(config, tls, served, closers);
  running.start();
  const ready = lifecycle.untilReady((signal) => enableAuth(service, config, signal));
  logStarted(log, running, address, peerPort.address);
  const close = (): Promise<void> => lifecycle.stop(() => handOver(running));
  return {
    config,
    clientAddress: address,
    peerAddress: peerPort.address,
    ready,
    failed: lifecycle.failure,
    reloadCertificates: () => tls.check(),
    close,
    [Symbol.asyncDispose]: close,
  };
}

function logStarted(log: Log, member: Member, clientAddress: string, peerAddress: string): void {
  const { name, memberId, clusterId } = member.options;
  const started = `member ${name} is serving clients on ${clientAddress} and peers on ${peerAddress}`;
  log.process('started', started, {
    memberId,
    clusterId,
    clientAddress,
    peerAddress,
    version,
    index: member.appliedIndex,
    term: member.raft.term,
    revision: member.machine.store.revision,
  });
}

function trackMembership(
  host: ManagedHost,
  member: Member,
  recovered: Recovered,
  lifecycle: MemberLifecycle,
): void {
  const { memberId } = recovered.identity;
  host.recordMembership(hasPeers(latestMembers(recovered), memberId));
  lifecycle.onMembersChanged = () =>
    host.recordMembership(hasPeers(member.machine.members.list(), memberId));
}

/** Tracks a member from startup until it fails or shuts down. */
class MemberLifecycle implements MemberEvents {
  /** Resolves with the reason when the member has failed and everything is closed. */
  readonly failure: Promise<Error>;
  /**
   * Called after a failure, before the network and the data directory are closed. Returns whether a
   * replacement member can start in this one's place.
   */
  beforeClosing: (error: Error) => Promise<boolean> = async () => false;
  onMembersChanged = (): void => {};
  /** Set once a graceful shutdown has begun. */
  stoppingSinceMs: number | undefined;
  readonly #log: Log;
  readonly #closers: Closers;
  readonly #leader = Promise.withResolvers<void>();
  readonly #failure = Promise.withResolvers<Error>();
  #stopped: Promise<void> | undefined;

  constructor(log: Log, closers: Closers) {
    this.#log = log;
    this.#closers = closers;
    this.failure = this.#failure.promise;
  }

  happened(event: MemberEvent): void {
    this.#log.member(event);
    if (event.name === 'members_changed') this.onMembersChanged();
    if (event.name === 'became_leader' || event.name === 'leader_elected') this.#leader.resolve();
  }

  failed(error: Error): void {
    void this.#close(error);
  }

  async #close(error: Error): Promise<void> {
    const isReplaced = await this.beforeClosing(error).catch(() => false);
    if (!isReplaced) this.#log.process('failed', error.message);
    await closeAll(this.#closers).catch(() => {});
    this.#failure.resolve(isReplaced ? new SuccessorError(error) : error);
  }

  /**
   * Resolves when the cluster has a leader and `prepare` has succeeded, which may return a warning.
   */
  untilReady(prepare: (signal: AbortSignal) => Promise<string | undefined>): Promise<void> {
    const ending = new AbortController();
    this.#closers.push(async () => ending.abort());
    return (
      this.#leader.promise
        .then(() => prepare(ending.signal))
        .then((warning) => warning && this.#log.process('configured', warning))
        // Tools such as Testcontainers wait for this etcd log message.
        .then(() => this.#log.process('ready', 'ready to serve client requests'))
        .catch((error: Error) => {
          if (!ending.signal.aborted) this.failed(error);
          return new Promise<never>(() => {});
        })
    );
  }

  stop(handOver: () => Promise<void>): Promise<void> {
    if (this.#stopped === undefined) {
      this.#log.process('stopping', 'shutting down gracefully');
      this.stoppingSinceMs = performance.now();
      this.#stopped = handOver().then(() => closeAll(this.#closers));
    }
    return this.#stopped;
  }
}

/** Replaces port 0 in the advertised address by the bound port. */
function withPort(advertised: string, bound: string): string {
  if (splitAddress(advertised).port !== 0) return advertised;
  return `${advertised.slice(0, advertised.lastIndexOf(':'))}:${splitAddress(bound).port}`;
}
