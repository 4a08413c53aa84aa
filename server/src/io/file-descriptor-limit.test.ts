import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { test } from 'node:test';

const url = new URL('./file-descriptor-limit.ts', import.meta.url).href;

/** Returns the result for a process that may open `files` files. */
function allowed(files: number, ports: number): number {
  const script = `console.log((await import('${url}')).connectionsPerPort(${ports}))`;
  const node = [process.execPath, ...process.execArgv, '--input-type=module', '-e', script];
  const limited = ['-c', `ulimit -n ${files}; exec "$0" "$@"`, ...node];
  return Number(execFileSync('sh', limited, { encoding: 'utf8' }));
}

test('connectionsPerPort reserves files for the member itself', {
  skip: process.platform !== 'linux' && 'needs Linux, for /proc',
}, () => {
  assert.equal(allowed(1024, 1), 768);
  assert.equal(allowed(1024, 2), 384);
  assert.equal(allowed(100, 1), 50);
});
