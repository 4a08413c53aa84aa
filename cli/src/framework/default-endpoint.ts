export const defaultEndpoint = '127.0.0.1:2379';

/** Returns true if no option, environment variable or file has set the endpoints. */
export function usesDefaultEndpoint(
  endpoints: readonly string[],
  endpointsFrom: string | undefined,
): boolean {
  return endpointsFrom === undefined && endpoints.join() === defaultEndpoint;
}
