// Lets a process or a worker thread import the TypeScript sources:
//
//   node --import ./test/loader/register.js
//
// Node 24 and later run them as they are, and Node 26 deprecates `register`.
import { register } from 'node:module';

if (Number.parseInt(process.versions.node, 10) < 24) {
  process.setSourceMapsEnabled(true);
  register('./hooks.js', import.meta.url);
}
