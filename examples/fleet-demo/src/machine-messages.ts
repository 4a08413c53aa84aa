import type { AppFacts } from './app.ts';
import type { Pace } from './demo-settings.ts';

/** The arguments of the host's process. */
export interface BootSettings extends AppFacts {
  readonly group: string;
  readonly endpoints: readonly string[];
  readonly pace: Pace;
}

export interface Ports {
  readonly app: number;
  /** The port on which the proxy health-checks the agent. */
  readonly agent: number;
}

/** The messages from a host to its machine. */
export type Report =
  ({ readonly kind: 'serving' } & Ports) | { readonly kind: 'reboot'; readonly version: string };

/** @throws Error if the process was not started by the demo. */
export function readBootSettings(text: string | undefined): BootSettings {
  if (text === undefined) throw new Error('hosts must be started by the demo: npm run demo:fleet');
  return JSON.parse(text);
}
