/** The release that writes the data. */
import { commandOf } from '../build.ts';
import { latestRelease } from '../releases.ts';
import { type Libraries, versionOf } from '../version.ts';

export const releasedCommand: string = await commandOf(latestRelease);
export const released: Libraries = await versionOf(latestRelease);
