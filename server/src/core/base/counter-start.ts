/**
 * The value from which a process counts event positions and write batches. It is always 0 in
 * production, and no replicated state depends on it. Simulations raise it along with the protocol's.
 */
export const counterStart: { value: number } = { value: 0 };
