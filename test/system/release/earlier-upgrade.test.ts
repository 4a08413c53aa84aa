import { earlierReleases } from '../../released/releases.ts';
import { testOneLockDuringUpgrade } from '../released-lock-contest.ts';
import { testUpgradeFrom } from '../released-upgrade.ts';

for (const release of earlierReleases) await testUpgradeFrom(release);
testOneLockDuringUpgrade('085b682');
