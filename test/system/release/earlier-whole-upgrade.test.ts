import { latestRelease, releasesSince } from '../../released/releases.ts';
import { testUpgradesFrom } from './whole-upgrade.ts';

await testUpgradesFrom(releasesSince('a5d7deb').filter((release) => release !== latestRelease));
