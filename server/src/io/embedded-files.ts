/**
 * Reads a file embedded in the single executable. Returns undefined if the file is missing or this
 * is not a single executable.
 */
export function embeddedFile(name: string): Buffer | undefined {
  const sea = process.getBuiltinModule?.('node:sea');
  if (!sea?.isSea()) return undefined;
  try {
    return Buffer.from(new Uint8Array(Object(sea.getRawAsset(name))));
  } catch {
    return undefined;
  }
}
