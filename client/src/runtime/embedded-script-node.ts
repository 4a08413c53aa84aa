/**
 * `#embedded-script` when Lockstep runs from its sources. The build replaces this module with one that
 * contains the script.
 */

/** Returns the bundled code of `embedded/entry-node.ts`. */
export async function embeddedScript(): Promise<string> {
  const builder = new URL('../../../packaging/embedded-script.js', import.meta.url);
  return (await import(builder.href)).buildEmbeddedScript();
}
