// Stops an npm script that needs the built project, and says what to do instead of a stack trace.
import { existsSync } from 'node:fs';

if (!existsSync(new URL('../cli/dist/command/main.cjs', import.meta.url))) {
  console.error('Lockstep has not been built yet. Run "npm ci" first.');
  process.exitCode = 1;
}
