import type { Need } from '../../agent/host.ts';

export interface SourceContext {
  /** The directory below which system files are read. */
  readonly root: string;
  readonly env: NodeJS.ProcessEnv;
  /** The timeout of a command, in milliseconds. */
  readonly timeoutMs: number;
  readonly signal: AbortSignal;
}

/** Detects whether a host needs a reboot. */
export interface Source {
  /** The source in the format of `parseSource`. */
  readonly name: string;
  /** The files on which the answer depends, besides those of the package manager. */
  readonly files?: readonly string[] | undefined;
  /** Never rejects: returns `unknown` on errors. */
  ask(context: SourceContext): Promise<Need>;
}
