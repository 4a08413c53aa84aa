import { releases, releasesSince, upgradedInCi } from '../../released/releases.ts';
import { testOneLockDuringUpgrade } from '../upgrades/released-lock-contest.ts';
import { testUpgradeFrom } from '../upgrades/released-upgrade.ts';

for (const release of releases.filter((one) => !upgradedInCi.includes(one)))
  await testUpgradeFrom(release);
for (const release of releasesSince('1.1.0').filter((one) => !upgradedInCi.includes(one)))
  testOneLockDuringUpgrade(release);
