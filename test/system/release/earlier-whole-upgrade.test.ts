import { latestRelease, releasesSince } from '../../released/releases.ts';
import { testUpgradesFrom } from './whole-upgrade.ts';

await testUpgradesFrom(releasesSince('1.0.0').filter((release) => release !== latestRelease));
