// Entry point of `npm test`. Plain JavaScript, so that an older Node gets as far as the message.
import { existsSync } from 'node:fs';
import { fileURLToPath } from 'node:url';

const root = fileURLToPath(new URL('..', import.meta.url));
if (process.platform === 'win32') {
  fail(
    'The tests need a POSIX system. On Windows, install WSL with "wsl --install", and run ' +
      '"npm ci && npm test" in a clone inside it.',
  );
} else if (Number.parseInt(process.versions.node, 10) < 26) {
  fail(`the tests require Node 26 or newer, but this is ${process.version}`);
} else if (!existsSync(new URL('../node_modules/esbuild', import.meta.url))) {
  fail(`the dependencies are not installed: run "npm ci" in ${root}`);
} else {
  const { main } = await import('./runner/main.ts');
  process.exitCode = await main(root, process.argv.slice(2));
}

/** @param {string} reason */
function fail(reason) {
  console.error(reason);
  console.log('0 passed, 1 failed');
  process.exitCode = 1;
}
