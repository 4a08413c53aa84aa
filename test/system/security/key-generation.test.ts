import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Program } from '../../support/processes/processes.ts';
import { sourceFlags } from '../../support/processes/source-flags.ts';

const certificates = new URL('../../../cli/src/certificates/certificate.ts', import.meta.url);

/**
 * Repeated exports and a small young generation make a collection during an export almost certain.
 */
const script = `
  import { createPublicKey } from 'node:crypto';
  import { createAuthority } from '${certificates}';
  for (let count = 0; count < 200; count++) {
    const { privateKey } = await createAuthority('test', new Date(Date.now() + 60_000));
    for (let again = 0; again < 50; again++) createPublicKey(privateKey).export({ format: 'jwk' });
  }`;

test('creating certificates does not deadlock with the garbage collector', async (t) => {
  const args = [...sourceFlags, '--max-semi-space-size=1', '--input-type=module', '--eval', script];
  const program = new Program(args, { executable: process.execPath });
  t.after(() => program.kill('SIGKILL'));
  assert.equal((await program.ended()).code, 0, program.describe());
});
