import type { Need } from '../../agent/host.ts';

export interface SourceContext {
  /** The root directory for reading system files. */
  readonly root: string;
  readonly env: NodeJS.ProcessEnv;
  /** The timeout for each command, in milliseconds. */
  readonly timeoutMs: number;
  readonly signal: AbortSignal;
}

/** Detects whether a host needs a reboot. */
export interface Source {
  /** The source, in `parseSource` format. */
  readonly name: string;
  /** The files that the result depends on, other than the package manager's. */
  readonly files?: readonly string[] | undefined;
  /** Never rejects: returns `unknown` on errors. */
  ask(context: SourceContext): Promise<Need>;
}
