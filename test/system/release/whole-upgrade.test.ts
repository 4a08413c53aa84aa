import { latestRelease } from '../../released/releases.ts';
import { testUpgradesFrom } from './whole-upgrade.ts';

await testUpgradesFrom([latestRelease]);
