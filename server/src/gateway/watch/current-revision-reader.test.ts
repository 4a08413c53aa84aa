import assert from 'node:assert/strict';
import { test } from 'node:test';
import { CurrentRevisionReader } from './current-revision-reader.ts';

test('callers share a request for the revision, but not one that was sent before their call', async () => {
  const answers: ((revision: number) => void)[] = [];
  const fresh = new CurrentRevisionReader(() => new Promise((resolve) => answers.push(resolve)));
  const turn = (): Promise<void> => new Promise((resolve) => setImmediate(resolve));
  const first = fresh.read();
  await turn();
  const later = [fresh.read(), fresh.read()];
  await turn();
  assert.equal(answers.length, 1);
  answers[0]?.(5);
  assert.equal(await first, 5);
  await turn();
  assert.equal(answers.length, 2);
  answers[1]?.(6);
  assert.deepEqual(await Promise.all(later), [6, 6]);
});
