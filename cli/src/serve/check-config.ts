import { resolve } from 'node:path';
import type { GatewayConfig, MemberConfig } from '@lockstep/server/internal/config';
import { type Io, warn } from '../framework/index.ts';
import type { LoadedMemberConfig } from '../member-config/member-config.ts';

/**
 * `serve --check`: checks the files of a member and returns what the member would do.
 * @throws Error
 */
export async function checkMemberConfig(
  io: Io,
  { config, selfSigned }: LoadedMemberConfig,
  isManaged: boolean,
): Promise<string> {
  const { checkMember } = await import('@lockstep/server/internal/start');
  // Skip checking self-signed certificates, which the member creates only when it starts.
  const created = selfSigned.map(({ port }) => ({ [`${port}Tls`]: undefined }));
  const { isNew, warnings } = await checkMember(Object.assign({}, config, ...created));
  for (const warning of warnings) warn(io, warning);
  return `The settings are valid. Member "${config.name}" would
  ${isNew ? describeFirstStart(config, isManaged) : `resume from the data in ${resolve(config.dataDir)}`}
  serve clients at ${formatListener(config.clientTls, config.advertise, [config.listen, ...config.alsoListen])}
  serve other members at ${formatListener(config.peerTls, config.peerAdvertise, [config.peerListen])}${config.isPeerPortOnlyForPeers ? ' (loopback only until it has peers)' : ''}
${config.rootPassword === undefined ? '' : describePassword(isNew)}${config.requiresAuth ? '  exit unless authentication is enabled, because LOCKSTEP_LISTEN is not set\n' : ''}`;
}

/**
 * `serve --check --upstream`: checks the files of a gateway and returns what it would do.
 * @throws Error
 */
export async function checkGatewayConfig(io: Io, config: GatewayConfig): Promise<string> {
  const { checkGateway } = await import('@lockstep/server/internal/start');
  for (const warning of await checkGateway(config)) warn(io, warning);
  const { clientTls, advertise, listen, alsoListen, upstream } = config;
  return `The settings are valid. The gateway would
  serve clients at ${formatListener(clientTls, advertise, [listen, ...alsoListen])}
  forward their requests to ${upstream.join(', ')}
${config.whyUsersNeeded === undefined ? '' : '  exit unless that cluster has users, because its callers need no certificate\n'}`;
}

function describePassword(isNew: boolean): string {
  return isNew
    ? '  enable authentication\n'
    : '  exit if the store is in use without a root user, because ETCD_ROOT_PASSWORD is set\n';
}

function describeFirstStart(
  { dataDir, initialCluster, join, discoverySrv }: MemberConfig,
  isManaged: boolean,
): string {
  const directory = `with a new data directory at ${resolve(dataDir)}`;
  if (discoverySrv !== undefined) {
    return `discover its cluster through the DNS records for ${discoverySrv} and start ${directory}`;
  }
  if (join !== undefined) return `join the cluster at ${join.join(', ')} ${directory}`;
  if (isManaged && initialCluster.length === 1)
    return `exit unless a running cluster has added it, because ${resolve(dataDir)} has no data`;
  const names = initialCluster.map(({ name }) => `"${name}"`).join(', ');
  return `start a new cluster${initialCluster.length === 1 ? '' : ` of ${names}`} ${directory}`;
}

function formatListener(
  tls: object | undefined,
  advertised: string,
  listening: readonly string[],
): string {
  const url = `${tls === undefined ? 'http' : 'https'}://${advertised}`;
  const others = listening.join() === advertised ? '' : `, listening on ${listening.join(', ')}`;
  return url + others;
}
