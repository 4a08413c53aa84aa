import { type Client, LockstepError, pause } from '@lockstep/client';
import { messageOf } from '@lockstep/client/internal';
import { Operator } from '@lockstep/reboot-coordinator';
import { logLine } from '@lockstep/reboot-coordinator/internal/description';
import {
  RebootServer,
  type RebootServerOptions,
  type RebootServerTls,
} from '@lockstep/reboot-coordinator/internal/node';
import { isOpenToAnyone } from '@lockstep/server/internal';
import {
  type Context,
  defaultIdentity,
  exitCodes,
  formatAnswer,
  print,
  printableText,
  warn,
  withClient,
} from '../../framework/index.ts';
import { serveLiveness } from '../../framework/liveness.ts';
import { onReload } from '../../framework/on-reload.ts';
import { untilAborted } from '../../framework/until-stopped.ts';
import { SystemdNotifications } from '../../systemd/notifications.ts';
import { closeIfUnreachable } from '../close-if-unreachable.ts';
import { deduplicateLog } from '../deduplicate-log.ts';
import { openSlotsWarning } from './open-slots-warning.ts';
import { StoreCredentials } from './store-credentials.ts';

const historyRetryMs = 2_000;
/** The interval at which renewed certificates are read, also without SIGHUP. */
const reloadMs = 60 * 60_000;

interface ServerSettings
  extends Omit<RebootServerOptions, 'identity' | 'isProtectedAt' | 'tls' | 'onTrouble'> {
  readonly allowAnonymous: boolean;
}

/**
 * Runs `lockstep reboot serve` until it is stopped, and returns the exit code.
 * @param readTls reads the certificates; it is called again to renew them.
 */
export async function runServer(
  context: Context,
  { allowAnonymous, ...settings }: ServerSettings,
  readTls: () => Promise<RebootServerTls | undefined>,
): Promise<number> {
  const { io } = context;
  const tls = await readTls();
  const { basePath = '', coordinates, fleetLock } = settings;
  const port = { authenticates: tls?.clientCa !== undefined, isOnPurpose: allowAnonymous };
  const isOpen = (address: string): boolean => isOpenToAnyone({ addresses: [address], ...port });
  const stopping = new AbortController();
  const release = io.onStop(() => {
    if (stopping.signal.aborted) process.exit(130);
    stopping.abort();
    warn(io, 'shutting down; press Ctrl-C again to exit immediately');
  });
  serveLiveness();
  const systemd = new SystemdNotifications(io);
  let reload = async (): Promise<void> => {};
  const forget = onReload(io, () => void reload());
  const reloads = setInterval(() => reload(), reloadMs);
  let hasTrouble = false;
  const serve = async (client: Client): Promise<number> => {
    const credentials = new StoreCredentials(context, client, stopping.signal);
    const server = await RebootServer.start(client, {
      ...settings,
      identity: defaultIdentity(),
      isProtectedAt: (address) => credentials.areRequired && isOpen(address),
      tls,
      onTrouble: deduplicateLog((message) => {
        hasTrouble = true;
        warn(io, printableText(message));
      }),
    });
    reload = async () => {
      try {
        const renewed = await readTls();
        if (renewed !== undefined) server.renewTls(renewed);
      } catch (error) {
        const reason = messageOf(error);
        warn(
          io,
          `the new certificate files are invalid, so the old certificate remains in use: ${reason}`,
        );
      }
    };
    const base = `${tls === undefined ? 'http' : 'https'}://${server.address}`;
    const role = coordinates ? 'grants slots while elected and serves' : 'serves';
    const service = fleetLock ? `FleetLock at ${base}${basePath}` : `metrics at ${base}/metrics`;
    await print(io, `Lockstep ${role} ${service}\n`);
    systemd.ready();
    if (fleetLock && isOpen(server.address))
      void credentials.known.then(async () => {
        const port = { address: server.address, logsIn: credentials.areRequired };
        const warning = await openSlotsWarning(client, port, stopping.signal);
        if (warning !== undefined) warn(io, printableText(warning));
      });
    const log = followHistory(context, client, stopping.signal);
    const late = setTimeout(() => {
      if (server.contactAgeMs !== undefined || hasTrouble) return;
      const where = context.endpoints.join(', ');
      const effect = fleetLock ? '; FleetLock requests will get HTTP 503 until it responds' : '';
      warn(io, `no response from the cluster at ${where} yet${effect}`);
    }, context.timeoutMs);
    try {
      await Promise.race([untilAborted(stopping.signal), server.failed, log]);
      return exitCodes.ok;
    } finally {
      clearTimeout(late);
      systemd.stopping();
      const closing = closeIfUnreachable(client);
      await server.stop();
      if (client.isConnected) await closing;
    }
  };
  try {
    return await withClient(context, serve, { learnEndpoints: true, exactlyOnce: true });
  } finally {
    release();
    forget();
    clearInterval(reloads);
  }
}

/**
 * Prints new rows of the history to standard error. Continues after errors, which the server
 * reports.
 */
async function followHistory(context: Context, client: Client, signal: AbortSignal): Promise<void> {
  const operator = new Operator(client, { by: 'serve' });
  while (!signal.aborted) {
    try {
      for await (const entry of operator.followHistory({ limit: 0, signal })) {
        const text = (): string[] => [printableText(logLine(entry))];
        context.io.stderr.write(formatAnswer(context, { json: entry, text }));
      }
    } catch (error) {
      if (signal.aborted) return;
      if (!(error instanceof LockstepError) || error.code === 'closed') throw error;
      await pause(client.clock, historyRetryMs, signal);
    }
  }
}
