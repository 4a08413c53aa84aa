import assert from 'node:assert/strict';
import type { Outcome } from '../../../test/support/command.ts';

/** Checks that a command succeeded with exactly this output. */
export function assertPrints(outcome: Outcome, stdout: string): void {
  assert.deepEqual(
    { stdout: outcome.stdout.toString(), stderr: outcome.stderr, exitCode: outcome.exitCode },
    { stdout, stderr: '', exitCode: 0 },
  );
}

/** Checks that a command failed with this exit code, a matching error and no output. */
export function assertEnds(outcome: Outcome, exitCode: number, stderr: RegExp): void {
  assert.match(outcome.stderr, stderr);
  assert.deepEqual([outcome.stdout.toString(), outcome.exitCode], ['', exitCode]);
}

/** Returns the rows of a table without padding. */
export function rowsOf(drawn: string): string[] {
  return drawn
    .split('\n')
    .filter((line) => line.startsWith('│'))
    .map((line) => line.replace(/ +/g, ' '));
}
