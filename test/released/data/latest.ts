/** The release that writes the data. */
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { commandOf } from '../build.ts';
import { releasedCheckout } from '../checkout.ts';
import { latestRelease } from '../releases.ts';
import { type Libraries, versionOf } from '../version.ts';

export const releasedCommand: string = await commandOf(latestRelease);
export const released: Libraries = await versionOf(latestRelease);

/** Imports one of the release's source files. */
export async function releasedModule(path: string) {
  return import(pathToFileURL(join(await releasedCheckout(latestRelease), path)).href);
}
