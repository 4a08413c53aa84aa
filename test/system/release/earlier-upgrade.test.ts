import { latestRelease, releases } from '../../released/command.ts';
import { testUpgradeFrom } from '../released-upgrade.ts';

for (const release of releases) if (release !== latestRelease) await testUpgradeFrom(release);
