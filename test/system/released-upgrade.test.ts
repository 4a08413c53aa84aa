import { latestRelease } from '../released/command.ts';
import { testUpgradeFrom } from './released-upgrade.ts';

await testUpgradeFrom(latestRelease);
