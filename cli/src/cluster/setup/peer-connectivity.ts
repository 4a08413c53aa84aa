/** Tests the peer ports in both directions before a member starts. */
import { once } from 'node:events';
import type { Socket } from 'node:net';
import { connect, createServer } from 'node:tls';
import { systemClock } from '@lockstep/client/internal';
import { LinkedController, messageOf, parseAddress } from '@lockstep/client/internal/base';
import type { IssuedCertificate } from '../../certificates/certificate.ts';
import type { MemberAddress } from '../../setup/member-address.ts';

export interface PeerTls extends IssuedCertificate {
  readonly ca: string;
}

const connectMsMax = 5_000;
/**
 * How long to wait for an inbound connection. Members dial an invited member every second, but an
 * attempt that a firewall drops takes longer.
 */
const dialMsMax = 12_000;

/** Checks that this host can connect to a peer over TLS. @throws Error that suggests a fix. */
export async function checkOutbound(peerAddress: string, tls: PeerTls): Promise<void> {
  const socket = connect({ ...parseAddress(peerAddress), ...tls }).on('error', () => {});
  const limit = new LinkedController().abortAfter(systemClock, connectMsMax);
  const { signal } = limit;
  try {
    await once(socket, 'secureConnect', { signal });
  } catch (error) {
    throw new Error(
      `this host cannot reach the member at ${peerAddress} (${signal.aborted ? 'no response' : messageOf(error)}): open that port between the members, then try again`,
    );
  } finally {
    limit.unlink();
    socket.destroy();
  }
}

/**
 * Listens on the member's peer port until another member connects.
 * @throws Error that suggests a fix.
 */
export async function checkInbound({ peer, listen }: MemberAddress, tls: PeerTls): Promise<void> {
  const sockets: Socket[] = [];
  const server = createServer({ ...tls, requestCert: true });
  server.on('connection', (socket: Socket) => sockets.push(socket));
  server.on('secureConnection', (socket) => socket.on('error', () => {}));
  const limit = new LinkedController().abortAfter(systemClock, dialMsMax);
  const { signal } = limit;
  try {
    await once(server.listen(parseAddress(listen.peer)), 'secureConnection', { signal });
  } catch (error) {
    if (!signal.aborted) throw error;
    throw new Error(
      `no member can reach this host at ${peer}: check that the address is correct and that the port is open between the members, then try again`,
    );
  } finally {
    limit.unlink();
    for (const socket of sockets) socket.destroy();
    await new Promise((closed) => server.close(closed));
  }
}
