/** Thrown when this host is misconfigured. The message explains how to fix it. */
export class HostError extends Error {
  override readonly name = 'HostError';
}
