import { execFileSync } from 'node:child_process';
import { cached } from './cache.ts';
import { checkoutRecipe, releasedCheckout } from './checkout.ts';
import { idOf } from './history.ts';
import type { Release } from './releases.ts';

/** Returns a checkout of a release, built as it was shipped. */
export function builtCheckout(release: Release): Promise<string> {
  return cached({
    name: `built-${release}`,
    inputs: [idOf(release), checkoutRecipe, process.platform, process.arch],
    make: async (folder) => {
      execFileSync('cp', ['-a', `${await releasedCheckout(release)}/.`, folder]);
      execFileSync('npm', ['run', 'build'], { cwd: folder });
    },
  });
}
