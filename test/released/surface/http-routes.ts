import { methodNames } from '@lockstep/client/internal/protocol';

/** A request whose response is 404, 405 or 501 only if the server does not have the route. */
interface Probe {
  readonly route: string;
  readonly body?: string;
}

/** The store must have a key `a`. */
export async function clientRouteFacts(url: string): Promise<string[]> {
  const probes = [
    { route: 'PUT /v1/kv/a', body: '1' },
    ...pages.map((route) => ({ route })),
    ...(await checksOf(url, '/livez')),
    ...(await checksOf(url, '/readyz')),
    ...['/v3/', '/v3beta/'].flatMap((prefix) =>
      gatewayPaths.map((path) => ({ route: `POST ${prefix}${path}`, body: noJson })),
    ),
    ...methodNames.map((method) => ({ route: `POST /v1/${method}`, body: '{"noSuchParam":1}' })),
  ];
  return routeFacts('route', url, probes);
}

export function metricsRouteFacts(url: string): Promise<string[]> {
  const routes = ['GET /health', 'GET /livez', 'GET /metrics', 'GET /readyz'];
  return routeFacts(
    'metrics-listen-route',
    url,
    routes.map((route) => ({ route })),
  );
}

export function fleetlockRouteFacts(url: string): Promise<string[]> {
  const calls = ['POST /v1/pre-reboot', 'POST /v1/steady-state'];
  return routeFacts('fleetlock-route', url, [
    { route: 'GET /healthz' },
    { route: 'GET /metrics' },
    ...calls.map((route) => ({ route, body: '{}' })),
  ]);
}

/** The pages of a member. A new page must be added here, because a member does not list them. */
const pages = [
  'GET /',
  'GET /health',
  'GET /livez',
  'GET /metrics',
  'GET /readyz',
  'GET /v1/election/',
  'GET /v1/kv/a',
  'HEAD /v1/kv/a',
  'DELETE /v1/kv/a',
  'GET /v1/snapshot',
  'GET /v1/watch?prefix=a',
  'GET /version',
];

const noJson = '{';

/** The paths of etcd's JSON gateway, without the prefix. */
const gatewayPaths = `
  auth/authenticate auth/disable auth/enable auth/status
  auth/role/add auth/role/delete auth/role/get auth/role/grant auth/role/list auth/role/revoke
  auth/user/add auth/user/changepw auth/user/delete auth/user/get auth/user/grant auth/user/list
  auth/user/revoke
  cluster/member/add cluster/member/list cluster/member/promote cluster/member/remove
  cluster/member/update
  election/campaign election/leader election/observe election/proclaim election/resign
  kv/compaction kv/deleterange kv/lease/leases kv/lease/revoke kv/lease/timetolive kv/put kv/range
  kv/txn
  lease/grant lease/keepalive lease/leases lease/revoke lease/timetolive
  lock/lock lock/unlock
  maintenance/alarm maintenance/defragment maintenance/downgrade maintenance/hash
  maintenance/hashkv maintenance/snapshot maintenance/status maintenance/transfer-leadership
  watch`
  .trim()
  .split(/\s+/);

/** A health page lists its checks: `[+]linearizable_read ok`. */
async function checksOf(url: string, page: string): Promise<Probe[]> {
  const text = await (await fetch(`${url}${page}?verbose`)).text();
  return [...text.matchAll(/^\[.\](\w+)/gm)].map(([, check]) => ({
    route: `GET ${page}/${check}`,
  }));
}

async function routeFacts(kind: string, url: string, probes: readonly Probe[]): Promise<string[]> {
  const facts: string[] = [];
  for (const { route, body = null } of probes) {
    const [method = '', path = ''] = route.split(' ');
    const response = await fetch(url + path, { method, body });
    await response.body?.cancel();
    if (![404, 405, 501].includes(response.status)) facts.push(`${kind} ${route}`);
  }
  return facts;
}
