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
 * Waiting for a promise hides its rejection, which must then be raised again even if the program
 * handles it. A call is therefore waited for only if it overlaps another.
 */
export function withLatestWinning<Value>(
  listener: (value: Value, previous: Value) => unknown,
  source: ListenerSource<Value>,
): (value: Value, previous: Value) => void {
  let awaitedCalls = 0;
  /** The last call, if it overlapped no other. */
  let alone: Call<Value> | undefined;
  let newestResult: unknown;
  const wait = ({ value, result }: Call<Value>): void => {
    awaitedCalls++;
    const raise = (reason: unknown): void => {
      // Canceling the previous call is a common way to handle a change.
      if (result === newestResult || Object(reason).name !== 'AbortError') throw reason;
    };
    void result.catch(raise).finally(() => {
      const latest = --awaitedCalls === 0 ? source.latest() : undefined;
      if (latest !== undefined && !source.isSame(latest.value, value)) call(latest.value, value);
    });
  };
  const follow = async (recent: Call<Value> | undefined): Promise<void> => {
    const earlier = alone;
    alone = undefined;
    if (earlier !== undefined && (await isPending(earlier.result))) wait(earlier);
    if (recent !== undefined && awaitedCalls > 0) wait(recent);
    else alone = recent;
  };
  const call = (value: Value, previous: Value): void => {
    const result = listener(value, previous);
    newestResult = result;
    // Other thenables are left alone, because `then` starts some of them, such as query builders.
    void follow(result instanceof Promise ? { value, result } : undefined);
  };
  return call;
}

async function isPending(promise: Promise<unknown>): Promise<boolean> {
  const pending = Symbol();
  return (await Promise.race([promise, pending]).catch(() => {})) === pending;
}
