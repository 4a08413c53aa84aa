import { resolve } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import type { GatewayConfig, MemberConfig } from '@lockstep/server/internal/config';
import { cliInvocation } from '../framework/cli-invocation.ts';
import { type Answer, type Context, exitCodes, type Io, warn } from '../framework/index.ts';
import { serveLiveness } from '../framework/liveness.ts';
import { onReload } from '../framework/on-reload.ts';
import { quotedArgument } from '../framework/shell-syntax.ts';
import { type MemberOptions, readConfig } from '../member-config/member-config.ts';
import { SystemdNotifications } from '../systemd/notifications.ts';
import { checkGatewayConfig, checkMemberConfig } from './check-config.ts';
import { managedHostOf, withMoveAdvice } from './managed-host.ts';
import { createSelfSigned } from './self-signed.ts';
import { limitYoungGeneration } from './v8-young-generation.ts';

const stopMsMax = 15_000;
/**
 * How long to wait for a leader before telling systemd that the service is ready anyway, as etcd
 * does. The first member of a new cluster can't elect one alone.
 */
const leaderWaitMs = 5_000;

/**
 * Runs a member or gateway until it is stopped or fails. With --check, only validates its settings.
 */
export async function runServer({ io }: Context, options: MemberOptions): Promise<Answer | number> {
  io.dropUnwritable();
  limitYoungGeneration();
  const given = await readConfig(io, options);
  for (const warning of given.warnings) warn(io, warning);
  const isCheck = options.check === true;
  // Answer liveness checks from the start, because joining a cluster or loading a large store can
  // be slow.
  if (!isCheck) serveLiveness();
  if ('gateway' in given) {
    const { gateway } = given;
    if (isCheck) return { text: await checkGatewayConfig(io, gateway) };
    const { runGateway } = await import('@lockstep/server/internal/start');
    return runUntilStopped(io, {
      kind: 'gateway',
      start: () => runGateway(gateway),
      greetingOf: ({ clientAddress }) => gatewayGreeting(gateway, clientAddress, io.env),
    });
  }
  const { config, selfSigned } = given;
  const managed = await managedHostOf(io, given.configFile);
  if (isCheck) return { text: await checkMemberConfig(io, given, managed !== undefined) };
  await createSelfSigned(selfSigned, config);
  const { limitGarbage, runMember } = await import('@lockstep/server/internal/start');
  limitGarbage();
  return runUntilStopped(io, {
    kind: 'member',
    start: () =>
      runMember(config, undefined, managed).catch((error) => {
        throw managed === undefined ? error : withMoveAdvice(error);
      }),
    greetingOf: ({ clientAddress }) => greeting(config, clientAddress, io.env),
  });
}

interface RunningServer {
  readonly clientAddress: string;
  readonly peerAddress?: string;
  readonly ready: Promise<void>;
  readonly failed: Promise<Error>;
  reloadCertificates(): Promise<void>;
  close(): Promise<void>;
}

interface ServerPlan<Server extends RunningServer> {
  readonly kind: 'member' | 'gateway';
  start(): Promise<Server>;
  /** Returns the startup message to print on a terminal. */
  greetingOf(server: Server): string;
}

async function runUntilStopped<Server extends RunningServer>(
  io: Io,
  { kind, start, greetingOf }: ServerPlan<Server>,
): Promise<number> {
  const stopping = new AbortController();
  const stopped = new Promise<'stop'>((done) => {
    stopping.signal.addEventListener('abort', () => done('stop'), { once: true });
  });
  const release = onStop(io, stopping);
  const systemd = new SystemdNotifications(io);
  let reload = (): void => {};
  const forget = onReload(io, () => reload());
  try {
    for (;;) {
      const server = await Promise.race([start(), stopped]);
      // Do not wait for `start`: joining a cluster can take long, and no client is connected yet.
      if (server === 'stop') process.exit(exitCodes.ok);
      reload = () => void server.reloadCertificates();
      const { clientAddress, peerAddress } = server;
      // `dev` waits for this message.
      process.send?.({ ready: true, clientAddress, peerAddress });
      const leader = Promise.race([server.ready, pause(leaderWaitMs, undefined, { ref: false })]);
      void leader.then(() => {
        systemd.ready();
        // Print the greeting after the startup log so that it stays in view, and only on a
        // terminal, because programs may read the log from the same stream.
        if (io.stdout.isTTY && !stopping.signal.aborted) io.stdout.write(greetingOf(server));
      });
      const reason = await Promise.race([stopped, server.failed]);
      if (reason === 'stop') {
        systemd.stopping();
        await withShutdownTimeout(kind, server.close());
        return exitCodes.ok;
      }
      if (reason.name === 'SuccessorError') continue;
      warn(io, `the ${kind} stopped: ${reason.message}`);
      return exitCodes.refused;
    }
  } finally {
    release();
    forget();
    if (process.connected) process.disconnect?.();
  }
}

/**
 * The first signal shuts down gracefully, the second exits. The member also shuts down if `dev` is
 * killed.
 */
function onStop(io: Io, stopping: AbortController): () => void {
  const stop = (): void => {
    if (stopping.signal.aborted) process.exit(130);
    stopping.abort();
    // `dev` prints its own message for all members.
    if (!process.connected && io.stderr.isTTY === true) {
      warn(io, 'shutting down; press Ctrl-C again to exit immediately');
    }
  };
  const onDisconnect = (): void => stopping.abort();
  process.on('disconnect', onDisconnect);
  const release = io.onStop(stop);
  return () => {
    release();
    process.off('disconnect', onDisconnect);
  };
}

async function withShutdownTimeout(
  kind: ServerPlan<RunningServer>['kind'],
  stop: Promise<void>,
): Promise<void> {
  let timer: NodeJS.Timeout | undefined;
  const late = new Promise<never>((_, reject) => {
    const safe = kind === 'member' ? ' (its data is safe)' : '';
    const message = `the ${kind} did not shut down within ${stopMsMax / 1000} s; exiting now${safe}`;
    timer = setTimeout(() => reject(new Error(message)), stopMsMax);
  });
  await Promise.race([stop, late]).finally(() => clearTimeout(timer));
}

type ClientTls = MemberConfig['clientTls'];

function greeting(config: MemberConfig, clientAddress: string, env: Io['env']): string {
  return `
Member "${config.name}" is running. Press Ctrl-C to stop it.
Data:    ${resolve(config.dataDir)}
${quickStartText(config.clientTls, clientAddress, env)}`;
}

function gatewayGreeting(
  { clientTls, upstream }: GatewayConfig,
  clientAddress: string,
  env: Io['env'],
): string {
  return `
The gateway is running. Press Ctrl-C to stop it.
Cluster: ${upstream.join(', ')}
${quickStartText(clientTls, clientAddress, env)}`;
}

function quickStartText(tls: ClientTls, clientAddress: string, env: Io['env']): string {
  const command = cliInvocation(env);
  // Browsers reject the wildcard address.
  const address = clientAddress.replace(/^(0\.0\.0\.0|\[::\]):/, '127.0.0.1:');
  const url = `${tls === undefined ? 'http' : 'https'}://${address}`;
  const endpoint = tls === undefined ? address : url;
  const to = endpoint === '127.0.0.1:2379' ? '' : ` --endpoints ${quotedArgument(endpoint)}`;
  return `Console: ${url}/

In another shell:
  ${command} put hello world${to}
  ${command} get hello${to}
${tls === undefined ? '' : tlsHint(tls.caFile)}
`;
}

function tlsHint(caFile: string | undefined): string {
  const own = caFile === undefined ? '' : ', and --cert and --key to your client certificate';
  return `Set --cacert to the server's CA certificate${own}.\n`;
}
