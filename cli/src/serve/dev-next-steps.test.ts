import assert from 'node:assert/strict';
import { test } from 'node:test';
import { nextSteps } from './dev-next-steps.ts';

test('on Windows, the suggestions use no syntax of a POSIX shell', () => {
  const cluster = {
    command: 'node bin\\lockstep',
    endpoints: 'a:1,b:2',
    pid: 7,
    afterKill: 'down',
  };
  assert.deepEqual(nextSteps(cluster, 'win32').match(/(?<=^ {2}).*/gm), [
    'node bin\\lockstep put hello world --endpoints "a:1,b:2"',
    'node bin\\lockstep status --output table --endpoints "a:1,b:2"',
    'taskkill /F /PID 7',
  ]);
});
