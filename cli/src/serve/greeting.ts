/** The texts that `serve` prints to a terminal. */

import { resolve } from 'node:path';
import type { GatewayConfig, MemberConfig } from '@lockstep/server/config';
import type { Io } from '../shell/index.ts';
import { ownCommand, shellQuoted } from '../shell/own-command.ts';

type ClientTls = MemberConfig['clientTls'];

export function greeting(config: MemberConfig, clientAddress: string, env: Io['env']): string {
  return `
The member "${config.name}" is running. Ctrl-C stops it.
Data:    ${resolve(config.dataDir)}
${firstSteps(config.clientTls, clientAddress, env)}`;
}

export function gatewayGreeting(
  { clientTls, upstream }: GatewayConfig,
  clientAddress: string,
  env: Io['env'],
): string {
  return `
The gateway is running. Ctrl-C stops it.
Cluster: ${upstream.join(', ')}
${firstSteps(clientTls, clientAddress, env)}`;
}

function firstSteps(tls: ClientTls, clientAddress: string, env: Io['env']): string {
  const command = ownCommand(env);
  // Browsers refuse the address of all interfaces.
  const address = clientAddress.replace(/^(0\.0\.0\.0|\[::\]):/, '127.0.0.1:');
  const url = `${tls === undefined ? 'http' : 'https'}://${address}`;
  const endpoint = tls === undefined ? address : url;
  const to = endpoint === '127.0.0.1:2379' ? '' : ` --endpoints ${shellQuoted(endpoint)}`;
  return `Console: ${url}/

In another shell:
  ${command} put hello world${to}
  ${command} get hello${to}
${tls === undefined ? '' : tlsHint(tls.caFile)}
`;
}

function tlsHint(caFile: string | undefined): string {
  const own = caFile === undefined ? '' : ', and --cert and --key to your client certificate';
  return `Set --cacert to the CA certificate of the server${own}.\n`;
}
