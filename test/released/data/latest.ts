/** The release that writes the data. */
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { releasedCommand as buildCommand } from '../build.ts';
import { releasedCheckout } from '../checkout.ts';
import { type ReleasedVersion, releasedVersion } from '../version.ts';

export const releasedCommand: string = await buildCommand();
export const released: ReleasedVersion = await releasedVersion();

/** Imports one of the release's source files. */
export async function releasedModule(path: string) {
  return import(pathToFileURL(join(await releasedCheckout(), path)).href);
}
