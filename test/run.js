// Entry point of `npm test`. Plain JavaScript, because Node 20 cannot run TypeScript without a
// loader.
import { existsSync } from 'node:fs';
import { fileURLToPath } from 'node:url';

const root = fileURLToPath(new URL('..', import.meta.url));
if (process.platform === 'win32') {
  fail(
    'The tests need a POSIX system. On Windows, install WSL with "wsl --install", and run ' +
      '"npm ci && npm test" in a clone inside it.',
  );
} else if (!existsSync(new URL('../node_modules/esbuild', import.meta.url))) {
  fail(`the dependencies are not installed: run "npm ci" in ${root}`);
} else {
  await import('./loader/register.js');
  const { main } = await import('./runner/main.ts');
  process.exitCode = await main(root, process.argv.slice(2));
}

/** @param {string} reason */
function fail(reason) {
  console.error(reason);
  console.log('0 passed, 1 failed');
  process.exitCode = 1;
}
