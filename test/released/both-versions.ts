import { present, type Version } from '../support/versions.ts';
import { latestRelease } from './command.ts';
import { versionOf } from './version.ts';

export const bothVersions: readonly Version[] = [present, await versionOf(latestRelease)];
