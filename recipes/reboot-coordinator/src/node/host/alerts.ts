import type { CheckResult } from '../../agent/host.ts';
import { PolicyError } from '../../policy/fault.ts';

/** Which alerts of a Prometheus server must not fire. */
export interface AlertFilter {
  /** The address of the list of alerts. */
  readonly url: string;
  /** Only alerts with these names count. Default: all. */
  readonly only: RegExp | undefined;
  readonly ignore: RegExp | undefined;
}

const shownMax = 5;
const bodyBytesMax = 16 * 1024 * 1024;

/** Parses `http://prometheus:9090?ignore=Watchdog|Info.*`. @throws PolicyError */
export function parseAlertFilter(text: string, url: URL): AlertFilter {
  const patterns = new Map(url.searchParams);
  const pattern = (name: string): RegExp | undefined => {
    const source = patterns.get(name);
    patterns.delete(name);
    if (source === undefined) return undefined;
    if (source === '' && name === 'only')
      throw new PolicyError(`"${text}": only= is empty, so no alert would count`);
    try {
      return new RegExp(`^(?:${source})$`);
    } catch {
      throw new PolicyError(`"${text}": ${name} is not a regular expression`);
    }
  };
  const filter = { only: pattern('only'), ignore: pattern('ignore') };
  const [unknown] = patterns.keys();
  if (unknown !== undefined) {
    throw new PolicyError(`"${text}": unknown parameter ${unknown}; use only= or ignore=`);
  }
  const base = `${url.origin}${url.pathname.replace(/\/+$/, '')}`;
  return { ...filter, url: `${base}/api/v1/alerts` };
}

export async function alertsCheck(
  { url, only, ignore }: AlertFilter,
  signal: AbortSignal,
): Promise<CheckResult> {
  const headers = { connection: 'close' };
  const response = await fetch(url, { signal, redirect: 'manual', headers });
  if (!response.ok) {
    await response.body?.cancel();
    return { isGreen: false, why: `answers ${response.status}` };
  }
  const text = await textOf(response);
  if (text === undefined) return { isGreen: false, why: 'the response has more than 16 MiB' };
  const body = responseIn(text);
  const names = firingAlerts(body);
  if (names === undefined) return { isGreen: false, why: 'the response is not one of Prometheus' };
  const firing = new Set(
    names.filter((name) => only?.test(name) !== false && ignore?.test(name) !== true),
  );
  if (firing.size === 0) {
    // Thanos and Mimir add warnings if some of their sources have not answered.
    const isPartial = (body.warnings?.length ?? 0) > 0;
    return isPartial
      ? { isGreen: false, why: 'cannot tell: the response has warnings' }
      : { isGreen: true };
  }
  const shown = [...firing].sort().slice(0, shownMax);
  const more = firing.size > shown.length ? ` and ${firing.size - shown.length} more` : '';
  return { isGreen: false, why: `firing: ${shown.join(', ')}${more}` };
}

interface AlertsResponse {
  readonly warnings?: readonly unknown[];
  readonly data?: {
    readonly alerts?: readonly {
      readonly state?: unknown;
      readonly labels?: { readonly alertname?: unknown };
    }[];
  };
}

/** Returns undefined for a response that is too long. */
async function textOf({ body }: Response): Promise<string | undefined> {
  const chunks: Uint8Array[] = [];
  let bytes = 0;
  for await (const chunk of body ?? []) {
    bytes += chunk.length;
    if (bytes > bodyBytesMax) return undefined;
    chunks.push(chunk);
  }
  return Buffer.concat(chunks).toString();
}

function responseIn(text: string): AlertsResponse {
  try {
    return JSON.parse(text) ?? {};
  } catch {
    return {};
  }
}

function firingAlerts({ data }: AlertsResponse): string[] | undefined {
  if (!Array.isArray(data?.alerts)) return undefined;
  return data.alerts
    .filter(({ state }) => state === 'firing')
    .map(({ labels }) => String(labels?.alertname ?? 'an alert without a name'));
}
