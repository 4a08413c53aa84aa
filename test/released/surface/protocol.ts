import { errorTable, methodNames, paramNames } from '@lockstep/client/internal/protocol';

export function protocolFacts(): string[] {
  const errors = Object.entries(errorTable).map(
    ([code, { number, http, grpc, retryable, ambiguous }]) =>
      `error ${code} number=${number} http=${http} grpc=${grpc} retryable=${retryable} ambiguous=${ambiguous}`,
  );
  const params = methodNames.flatMap((method) =>
    paramNames(method).map((param) => `param ${method} ${param}`),
  );
  return [...errors, ...params];
}
