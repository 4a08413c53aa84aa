import { earlierReleases } from '../../released/releases.ts';
import { testUpgradeFrom } from '../released-upgrade.ts';

for (const release of earlierReleases) await testUpgradeFrom(release);
