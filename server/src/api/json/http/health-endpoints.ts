import { describeUnhealthy, messageOf } from '@lockstep/client/internal/base';
import { type Alarm, errorTable, RequestError } from '@lockstep/client/internal/protocol';
import type { Service } from '../../../service/service.ts';
import { blocksProgress } from '../../../unhealthy-reasons.ts';
import { decodeQuery, type RequestTarget } from './url.ts';

export interface HealthAnswer {
  readonly status: number;
  readonly contentType: string;
  readonly body: string;
}

/** @throws Error with the reason if the check fails. */
type Check = (service: Service) => Promise<void> | void;

const checkLocalRead: Check = async (service) => {
  await checkRead(service, true);
};

const checks: Readonly<Record<'/livez' | '/readyz', Readonly<Record<string, Check>>>> = {
  '/livez': { serializable_read: checkLocalRead },
  '/readyz': {
    data_corruption: (service) => {
      if (service.status().isCorrupt) throw new Error('alarm activated: CORRUPT');
    },
    serializable_read: checkLocalRead,
    linearizable_read: async (service) => {
      await checkRead(service, false);
    },
    non_learner: (service) => {
      if (service.status().isLearner) throw new Error('not ready: the member is a learner');
    },
    disk: (service) => {
      const { unhealthy } = service.status();
      if (
        unhealthy === 'disk_stalled' ||
        unhealthy === 'disk_full' ||
        unhealthy === 'files_missing'
      )
        throw new Error(describeUnhealthy(unhealthy));
    },
  },
};

const plainTextType = 'text/plain; charset=utf-8';

/** Protocol [W-54]: etcd's health endpoints. */
export class HealthEndpoints {
  readonly #service: Service;

  constructor(service: Service) {
    this.#service = service;
  }

  has(path: string): boolean {
    return path === '/health' || /^\/(?:livez|readyz)(?:\/|$)/.test(path);
  }

  /** @throws RequestError for an unknown path or option. */
  async answer({ path, query }: RequestTarget): Promise<HealthAnswer> {
    if (path === '/health') return this.#health(query);
    const [, root = '', name] = path.split('/');
    const all = checks[root === 'livez' ? '/livez' : '/readyz'];
    if (name === undefined) return this.#run(all, query);
    const check = Object.hasOwn(all, name) ? all[name] : undefined;
    if (check === undefined || path.split('/').length > 3) {
      const known = Object.keys(all).map((each) => `/${root}/${each}`);
      throw new RequestError('not_found', `unknown check; valid checks are ${known.join(', ')}`);
    }
    return this.#run({ [name]: check }, query);
  }

  async #health(query: string): Promise<HealthAnswer> {
    const options = optionsOf(query, ['serializable', 'exclude'], '/health');
    const reason = await this.#unhealthyReason(
      flagOf(options.get('serializable')),
      options.get('exclude'),
    );
    const health = { health: reason === '' ? 'true' : 'false', reason };
    const body = `${JSON.stringify(health)}\n`;
    return { status: reason === '' ? 200 : 503, contentType: 'application/json', body };
  }

  /** Returns etcd's text for the reason why the member is unhealthy, or an empty string. */
  async #unhealthyReason(
    isSerializable: boolean,
    excluded: readonly string[] = [],
  ): Promise<string> {
    const { alarms, leaderId, unhealthy } = this.#service.status();
    const raised = alarms.map(nameOf).find((name) => !excluded.includes(name));
    if (raised !== undefined) return `ALARM ${raised}`;
    if (!isSerializable && leaderId === undefined) return 'RAFT NO LEADER';
    const isExcluded =
      unhealthy === 'corrupt'
        ? excluded.includes('CORRUPT')
        : unhealthy === 'disk_full' && excluded.includes('NOSPACE');
    if (!isSerializable && unhealthy !== undefined && !isExcluded)
      return describeUnhealthy(unhealthy);
    const fault = await probeRead(this.#service, isSerializable);
    return fault === undefined ? '' : `RANGE ERROR:${fault}`;
  }

  /**
   * Runs the checks. As in etcd, the response lists their results if a check fails or `verbose` is
   * set.
   */
  async #run(all: Readonly<Record<string, Check>>, query: string): Promise<HealthAnswer> {
    const options = optionsOf(query, ['verbose', 'exclude'], '/livez and /readyz');
    const excluded = options.get('exclude') ?? [];
    const lines: string[] = [];
    let isHealthy = true;
    for (const [name, check] of Object.entries(all)) {
      if (excluded.includes(name)) continue;
      try {
        await check(this.#service);
        lines.push(`[+]${name} ok`);
      } catch (error) {
        isHealthy = false;
        lines.push(`[-]${name} failed: ${messageOf(error)}`);
      }
    }
    const isListed = !isHealthy || options.has('verbose');
    const body = `${[...(isListed ? lines : []), isHealthy ? 'ok' : 'not ok'].join('\n')}\n`;
    return { status: isHealthy ? 200 : 503, contentType: plainTextType, body };
  }
}

async function checkRead(service: Service, isSerializable: boolean): Promise<void> {
  const fault = await probeRead(service, isSerializable);
  if (fault !== undefined) throw new Error(fault);
}

/**
 * Returns the reason the member cannot serve a read, if any. A serializable read needs no quorum.
 */
async function probeRead(service: Service, isSerializable: boolean): Promise<string | undefined> {
  if (isSerializable) return undefined;
  const { unhealthy } = service.status();
  if (unhealthy === 'no_leader') return errorTable.no_leader.text;
  if (unhealthy !== undefined && blocksProgress(unhealthy)) return describeUnhealthy(unhealthy);
  try {
    await service.confirmLeadership();
    return undefined;
  } catch (error) {
    return error instanceof RequestError ? error.message : 'internal error';
  }
}

function nameOf({ alarm }: Alarm): string {
  return alarm.toUpperCase();
}

/** @throws RequestError for an unknown option. */
function optionsOf(
  query: string,
  known: readonly string[],
  path: string,
): ReadonlyMap<string, readonly string[]> {
  const options = new Map<string, string[]>();
  for (const pair of query.split('&')) {
    if (pair === '') continue;
    const equals = pair.indexOf('=');
    const name = decodeQuery(equals < 0 ? pair : pair.slice(0, equals));
    const value = equals < 0 ? '' : decodeQuery(pair.slice(equals + 1));
    if (!known.includes(name)) {
      const given = JSON.stringify(name);
      throw new RequestError(
        'invalid_params',
        `the valid query parameters for ${path} are ${known.join(' and ')}; got ${given}`,
      );
    }
    options.getOrInsert(name, []).push(value);
  }
  return options;
}

function flagOf(values: readonly string[] | undefined): boolean {
  if (values === undefined) return false;
  const [value] = values;
  if (value === '' || value === 'true') return true;
  if (value === 'false') return false;
  throw new RequestError('invalid_params', 'serializable must be true or false');
}
