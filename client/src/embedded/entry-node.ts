/**
 * The entry point of the *embedded script*, which the client contains as a string. A string
 * survives any bundler, and a deploy that deletes the files of a running process. The script defines
 * the variable `lockstep` with these exports, and needs nothing but a `require` for Node's modules.
 */
import type { Dial } from '../transport/transport.ts';

export async function runRenewalThread(): Promise<void> {
  (await import('../session/keep-alive-thread.ts')).serveRenewers();
}

export async function runGuardian(instructions: string): Promise<void> {
  await (await import('../guardian/crash-cleanup-node.ts')).actAfterDeath(instructions);
}

export async function loadDial(): Promise<Dial> {
  return (await import('../transport/transport-node.ts')).dialNode;
}
