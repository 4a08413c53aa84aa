import { defaultApiLimits } from '../api/connections/api-limits.ts';
import { type ClientPort, openPort } from '../api/connections/client-port.ts';
import { type Apis, type ApisOptions, startApis } from '../api/connections/start-apis.ts';
import type { GatewayConfig, MemberConfig } from '../config/config.ts';
import { connectionsPerPort } from '../io/file-descriptor-limit.ts';
import { ProcessMeter } from '../io/process-metrics.ts';
import type { SystemClock } from '../io/system-clock.ts';
import { commonNameOf } from '../io/tls/certificate-names.ts';
import type { MemberTls } from './certificates.ts';
import { readConsole } from './console-files.ts';

/** Cleanup functions for a member or gateway, in the order their resources were opened. */
export type Closers = (() => Promise<void>)[];

export async function closeAll(closers: Closers): Promise<void> {
  for (const close of closers.splice(0).reverse()) await close();
}

type Config = MemberConfig | GatewayConfig;

/**
 * Binds the addresses for clients. Requests wait until {@link serveClients}.
 * @throws Error if an address is in use.
 */
export async function openClientPort(
  { listen, alsoListen }: Config,
  tls: MemberTls,
  refused: (sentence: string) => void,
  closers: Closers,
): Promise<ClientPort> {
  const connectionsMax = Math.min(
    defaultApiLimits.connectionsMax,
    connectionsPerPort(1 + alsoListen.length),
  );
  const clientTls = tls.client && { source: tls.client, refused };
  const port = await openPort(listen, { ...defaultApiLimits, connectionsMax }, clientTls);
  closers.push(() => port.close());
  for (const other of alsoListen) await port.listeners.openOther(other);
  return port;
}

/** Serves all APIs on the client port, and metrics and health checks on the metrics addresses. */
export async function serveClients(
  config: Config,
  tls: MemberTls,
  served: Pick<ApisOptions, 'service' | 'advertise' | 'isGateway'> & {
    readonly port: ClientPort;
    readonly clock: SystemClock;
  },
  closers: Closers,
): Promise<Apis> {
  const { port, clock, ...rest } = served;
  const meter = new ProcessMeter(clock);
  closers.push(async () => meter.close());
  const apis = await startApis({
    ...rest,
    listen: port,
    peerScheme: tls.peer === undefined ? 'http' : 'https',
    commonNameOf,
    allowOrigins: config.allowOrigins,
    hostWhitelist: config.hostWhitelist,
    process: () => ({ ...meter.read(), certificates: tls.readings() }),
    console: await readConsole(config.consoleLabel),
  });
  closers.push(() => apis.stop());
  for (const address of config.metricsListen) {
    await apis.openStatusPort(address, config.metricsTls.includes(address));
  }
  return apis;
}
