/**
 * The value from which a process counts its request IDs, watch IDs and sequence numbers.
 * It is always 0 in production. Simulations raise it, because reaching 2^32 takes weeks.
 */
export const counterStart: { value: number } = { value: 0 };
