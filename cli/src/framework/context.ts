import type { ClientAuth, ClientTls } from '@lockstep/client';
import type { Io } from './io.ts';
import type { UsernameOnly } from './password.ts';

export type OutputFormat = 'simple' | 'json' | 'table';

/** What every command receives: the global options, and the process's streams and environment. */
export interface Context {
  readonly io: Io;
  readonly endpoints: readonly string[];
  /** The option or variable that set the endpoints; undefined for the default endpoint. */
  readonly endpointsFrom: string | undefined;
  readonly timeoutMs: number;
  /** The user's credentials. If the password is missing, `withPassword` prompts for it. */
  readonly auth?: ClientAuth | UsernameOnly | undefined;
  readonly output: OutputFormat;
  /**
   * Reads the TLS files, or returns undefined if no TLS option is set.
   * @throws Error if a file cannot be read.
   */
  tls(): ClientTls | undefined;
  /** Returns the environment for commands and hooks; see `childEnvironment`. */
  childEnv(): Io['env'];
}
