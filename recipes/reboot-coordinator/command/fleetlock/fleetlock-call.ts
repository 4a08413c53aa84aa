export interface FleetLockTarget {
  readonly url: URL;
  readonly group: string;
  readonly id: string;
  readonly token: string | undefined;
}

/** `no answer` includes responses with status 408 and 5xx, and 429 for `steady-state`. */
export type FleetLockReply =
  | { readonly is: 'yes' }
  | { readonly is: 'refused' | 'not now' | 'no answer'; readonly why: string };

/** Timeout of a request. Servers may hold it until a slot is free. */
const answerMsMax = 30 * 60_000;

/** @throws the signal's reason */
export async function callFleetLock(
  call: 'pre-reboot' | 'steady-state',
  { url, group, id, token }: FleetLockTarget,
  signal: AbortSignal,
): Promise<FleetLockReply> {
  const { username, password } = url;
  const base = new URL(url);
  base.username = '';
  base.password = '';
  base.pathname = `${base.pathname.replace(/\/+$/, '')}/v1/${call}`;
  const basic = Buffer.from(`${decodeURIComponent(username)}:${decodeURIComponent(password)}`);
  const authorization =
    token !== undefined
      ? { authorization: `Bearer ${token}` }
      : password !== ''
        ? { authorization: `Basic ${basic.toString('base64')}` }
        : {};
  try {
    const response = await fetch(base, {
      method: 'POST',
      headers: {
        'fleet-lock-protocol': 'true',
        'content-type': 'application/json',
        ...authorization,
      },
      body: JSON.stringify({ client_params: { id, group } }),
      redirect: 'manual',
      signal: AbortSignal.any([signal, AbortSignal.timeout(answerMsMax)]),
    });
    const text = await response.text();
    const { status } = response;
    const isRelease = call === 'steady-state';
    // An older poseidon/fleetlock answers a host that holds no slot with 423 while another one holds it.
    if (status === 200 || (isRelease && status === 423)) return { is: 'yes' };
    const reason = reasonIn(text);
    const why = `${status} ${reason}`.trimEnd();
    // FleetLock does not define the status for a full group. Some servers use 5xx with the kind failed_lock.
    const isFull = status === 423 || status === 429 || reason.startsWith('failed_lock');
    if (isFull && !isRelease) return { is: 'not now', why };
    if (status >= 500 || status === 408 || status === 429) return { is: 'no answer', why };
    return { is: 'refused', why };
  } catch (error) {
    signal.throwIfAborted();
    return { is: 'no answer', why: errorText(error) };
  }
}

/** Returns the kind and the value of an error; empty if the body is not in the format of FleetLock. */
function reasonIn(text: string): string {
  try {
    const { kind, value } = JSON.parse(text) as { kind?: unknown; value?: unknown };
    return [kind, value].filter((part) => typeof part === 'string' && part !== '').join(': ');
  } catch {
    return '';
  }
}

function errorText(error: unknown): string {
  if (!(error instanceof Error)) return String(error);
  return error.cause instanceof Error ? error.cause.message || error.message : error.message;
}
