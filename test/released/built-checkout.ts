import { execFileSync } from 'node:child_process';
import { cached } from './cache.ts';
import { checkoutRecipe, releasedCheckout } from './checkout.ts';
import { releasedCommit } from './history.ts';
import { latestRelease } from './releases.ts';

/** Returns a checkout of the latest release, built as it was shipped. */
export function builtCheckout(): Promise<string> {
  return cached({
    name: `built-${latestRelease}`,
    inputs: [releasedCommit(), checkoutRecipe, process.platform, process.arch],
    make: async (folder) => {
      execFileSync('cp', ['-a', `${await releasedCheckout()}/.`, folder]);
      execFileSync('npm', ['run', 'build'], { cwd: folder });
    },
  });
}
