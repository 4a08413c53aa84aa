import type { ClientAuth, ClientTls } from '@lockstep/client';
import type { Io } from './io.ts';
import type { NameOnly } from './password.ts';

export type OutputFormat = 'simple' | 'json' | 'table';

/** The global options, and the process as commands see it. */
export interface Context {
  readonly io: Io;
  readonly endpoints: readonly string[];
  /** The option or variable that set the endpoints; undefined for the default endpoint. */
  readonly endpointsFrom: string | undefined;
  readonly timeoutMs: number;
  /** `withPassword` prompts for a missing password. */
  readonly auth?: ClientAuth | NameOnly | undefined;
  readonly output: OutputFormat;
  /** Returns undefined if no TLS option is set. @throws Error if a file cannot be read. */
  tls(): ClientTls | undefined;
  /** Returns the environment for commands and hooks; see `childEnvironment`. */
  childEnv(): Io['env'];
}
