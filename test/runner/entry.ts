/**
 * The entry point of a test process. Takes files from the queue until it is empty, and runs each in
 * a suite with the name of the file, so that the reporter can assign tests to files and the hooks
 * of a file apply to that file only.
 */
import { pathToFileURL } from 'node:url';
import { forgetWarnings } from '../../client/src/options/warnings.ts';
import { atEndOf, consumption } from './consumption.ts';
import { Queue } from './queue.ts';
import './seed.ts';

const { forgetTests } = await import('./finished-tests.ts');
const { after, describe } = await import('node:test');

// The runner may have been killed.
const runner = process.ppid;
setInterval(() => process.ppid !== runner && process.exit(1), 1000).unref();

const queue = Queue.open(process.argv[2] ?? '');

for (let file = queue.take(); file !== undefined; file = queue.take()) await run(file);

function run(file: string): Promise<void> {
  forgetTests();
  forgetWarnings();
  return new Promise((resolve) => {
    describe(file, async () => {
      // Added before the hooks of the file, because a hook that fails prevents the next ones.
      after(() => {
        atEndOf.set(file, consumption());
        resolve();
      });
      await import(pathToFileURL(file).href);
    });
  });
}
