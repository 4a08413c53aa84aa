/** The HAProxy setup advice that `init`, `join` and `groups set` print. */
import { printableText } from '../framework/index.ts';

/** Returns the HAProxy configuration lines for the first of these stats pages. */
export function haproxyLines(agentPort: number, [page]: readonly string[] = []): string[] {
  const {
    host = 'ADDRESS:8404',
    pathname = '/',
    search = '',
    username = '',
  } = page ? partsOf(page) : {};
  return [
    '  # before the server lines',
    '    option redispatch',
    `    default-server check agent-check agent-port ${agentPort}`,
    '  listen statistics',
    `    bind ${host}`,
    '    mode http',
    `    stats uri ${(pathname + search).split(';')[0]}`,
    '    stats show-legends',
    ...(username === '' ? [] : [`    stats auth ${username}:PASSWORD`]),
  ];
}

function partsOf(page: string): Partial<URL> {
  const { protocol, hostname, port, pathname, search, username } = new URL(page);
  const host = `${hostname}:${port || (protocol === 'https:' ? 443 : 80)}`;
  return { host, pathname, search, username };
}

/** Tests each stats page from this host. */
export async function statsPageWarnings(pages: readonly string[] = []): Promise<string[]> {
  if (pages.length === 0) return [];
  const { readPage } = await import('@lockstep/reboot-coordinator/internal/node');
  const { signal } = new AbortController();
  const readings = await Promise.all(pages.map((page) => readPage(page, signal)));
  const effect = 'until the agents can read it, their hosts keep serving but count as down';
  return readings.flatMap((one) =>
    one.kind === 'unreadable' ? printableText(`${one.why}; ${effect}`) : [],
  );
}
