/** The Node flags of a process that imports the TypeScript sources. */
export const sourceFlags: readonly string[] = [
  '--conditions=lockstep-source',
  '--import',
  new URL('register.js', import.meta.url).href,
];
