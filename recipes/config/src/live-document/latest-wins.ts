import { warnWithCause } from '@lockstep/client/internal';

export interface ListenerSource<Value> {
  /** Returns the value that the listener should end up with, or undefined after it has left. */
  latest(): { readonly value: Value } | undefined;
  isSame(one: Value, other: Value): boolean;
}

interface Call<Value> {
  readonly value: Value;
  readonly result: Promise<unknown>;
}

/**
 * Wraps a listener, and calls it again if its last pending call settles with an outdated value.
 *
 * Waiting for a promise hides its rejection. Only we have an async function's promise, so that
 * rejection is raised again. Another function may return a promise that the program handles, so it
 * is waited for only if calls overlap, and its rejection is then a warning.
 */
export function withLatestWinning<Value>(
  listener: (value: Value, previous: Value) => unknown,
  source: ListenerSource<Value>,
): (value: Value, previous: Value) => void {
  const isAsync = Object(listener)[Symbol.toStringTag] === 'AsyncFunction';
  let awaitedCalls = 0;
  /** The last call, if it overlapped no other. */
  let alone: Call<Value> | undefined;
  const wait = ({ value, result }: Call<Value>): void => {
    awaitedCalls++;
    void (isAsync ? result : result.catch(warnOfRejection)).finally(() => {
      const latest = --awaitedCalls === 0 ? source.latest() : undefined;
      if (latest !== undefined && !source.isSame(latest.value, value)) call(latest.value, value);
    });
  };
  const follow = async (recent: Call<Value> | undefined): Promise<void> => {
    const earlier = alone;
    alone = undefined;
    if (earlier !== undefined && (await isPending(earlier.result))) wait(earlier);
    if (recent !== undefined && (isAsync || awaitedCalls > 0)) wait(recent);
    else alone = recent;
  };
  const call = (value: Value, previous: Value): void => {
    const result = listener(value, previous);
    // Other thenables are left alone, because `then` starts some of them, such as query builders.
    void follow(result instanceof Promise ? { value, result } : undefined);
  };
  return call;
}

function warnOfRejection(reason: unknown): void {
  // Canceling the previous call is a common way to handle a change.
  if (Object(reason).name === 'AbortError') return;
  warnWithCause(
    'a call of an onChange listener failed while it overlapped another',
    'LOCKSTEP_LISTENER_FAILED',
    reason instanceof Error ? reason : new Error(String(reason)),
  );
}

async function isPending(promise: Promise<unknown>): Promise<boolean> {
  const pending = Symbol();
  return (await Promise.race([promise, pending]).catch(() => {})) === pending;
}
