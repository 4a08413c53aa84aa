import { latestRelease } from '../../released/releases.ts';
import { testUpgradeFrom } from './released-upgrade.ts';

await testUpgradeFrom(latestRelease);
