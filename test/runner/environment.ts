/** The environment of test processes, and the two settings that a few tests need back. */
import { tmpdir } from 'node:os';

/** The user's own settings. `LOCKSTEP_WAL_*` and `LOCKSTEP_FUZZ_*` configure tests, so they stay. */
const dropped = /^(LOCKSTEP_(?!WAL_|FUZZ_)|NODE_(TEST_CONTEXT|OPTIONS|EXTRA_CA_CERTS)$)/;

/** @param scratch becomes the temporary directory of the process and its children. */
export function testEnvironment(scratch: string): NodeJS.ProcessEnv {
  return {
    ...Object.fromEntries(Object.entries(process.env).filter(([name]) => !dropped.test(name))),
    TMPDIR: scratch,
    TEST_DISK_TMPDIR: diskTmpdir(),
    // Parsing a system CA bundle adds 100 ms to the startup of every Node process.
    TEST_EXTRA_CA_CERTS: installEnvironment().NODE_EXTRA_CA_CERTS,
  };
}

/** Returns the environment for npm, which may need the user's CA certificates to reach its registry. */
export function installEnvironment(): NodeJS.ProcessEnv {
  return { NODE_EXTRA_CA_CERTS: process.env.TEST_EXTRA_CA_CERTS, ...process.env };
}

/** Returns the system's temporary directory, for tests of disk I/O. Under the runner, `tmpdir()` is in memory. */
export function diskTmpdir(): string {
  return process.env.TEST_DISK_TMPDIR ?? tmpdir();
}
