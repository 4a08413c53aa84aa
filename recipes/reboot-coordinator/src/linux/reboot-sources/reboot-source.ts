import type { Need } from '../../agent/host.ts';

export interface SourceContext {
  /** The root directory for reading system files. */
  readonly root: string;
  readonly env: NodeJS.ProcessEnv;
  /** The timeout for each command, in milliseconds. */
  readonly timeoutMs: number;
  readonly signal: AbortSignal;
  /** @internal Set if a decision depends on the result, so that a cached `yes` won't do. */
  readonly isDecisive?: boolean | undefined;
}

/** Detects whether a host needs a reboot. */
export interface Source {
  /** The source, in `parseSource` format. */
  readonly name: string;
  /** The files that the result depends on, other than the package manager's. */
  readonly files?: readonly string[] | undefined;
  /** @internal Set if restarting a service can turn its `yes` into a `no`. */
  readonly findsReplacedCode?: boolean | undefined;
  /** Never rejects: returns `unknown` on errors. */
  ask(context: SourceContext): Promise<Need>;
}
