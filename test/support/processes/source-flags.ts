/** The Node flags of a process that imports the TypeScript sources. */
export const sourceFlags: readonly string[] = ['--conditions=lockstep-source'];
