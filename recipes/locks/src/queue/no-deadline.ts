/** The `timeoutMs` of calls during a wait. Only the wait's signal ends them, so outages don't. */
export const noDeadline = Number.POSITIVE_INFINITY;
