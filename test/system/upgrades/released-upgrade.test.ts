import { upgradedInCi } from '../../released/releases.ts';
import { testUpgradeFrom } from './released-upgrade.ts';

for (const release of upgradedInCi) await testUpgradeFrom(release);
