#!/usr/bin/env node
// Plain JavaScript and committed, so that npm can link the command before anything is built.
import { existsSync } from 'node:fs';
import module from 'node:module';
import { fileURLToPath } from 'node:url';

const main = new URL('../dist/command/main.js', import.meta.url);
if (Number.parseInt(process.versions.node, 10) < 20) {
  console.error(`lockstep requires Node 20.19 or newer, but this is ${process.version}`);
  process.exitCode = 1;
} else if (existsSync(main)) {
  // Node 22 and later keep the compiled code between commands.
  module.enableCompileCache?.();
  const { runProcess } = await import(main.href);
  await runProcess();
} else {
  const root = fileURLToPath(new URL('../..', import.meta.url));
  console.error(`lockstep has not been built yet: run "npm ci" (or "npm run build") in ${root}`);
  process.exitCode = 1;
}
