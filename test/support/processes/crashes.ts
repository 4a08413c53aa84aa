/** Lets a real Node process crash on request. */
import { readFileSync } from 'node:fs';

/** Returns the flags with which Node runs this module before its program. */
export function preload(source: string): string[] {
  return ['--import', `data:text/javascript,${encodeURIComponent(source)}`];
}

export const crashSignals = { 'process.exit()': 'SIGALRM', 'uncaught error': 'SIGVTALRM' } as const;

export const crashesOnSignals = preload(`
  process.on('${crashSignals['process.exit()']}', () => process.exit(3));
  process.on('${crashSignals['uncaught error']}', () => { throw new Error('a bug'); });`);

/** Returns the child processes, the oldest first. */
export function childrenOf(pid: number): number[] {
  const pids = readFileSync(`/proc/${pid}/task/${pid}/children`, 'utf8').match(/\d+/g) ?? [];
  return pids.map(Number);
}
