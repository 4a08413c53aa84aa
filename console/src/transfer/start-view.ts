import type { Console } from '../console.ts';
import { OnDemand } from '../page/on-demand.ts';
import type { Job } from './comparisons.ts';

export const transferDialogs = new OnDemand(() => import('./dialog-view.ts'));

export function startTransfer(console: Console, job: Job): void {
  console.attempt(async () => (await transferDialogs.load()).showTransfer(console, job));
}

export function startExport(console: Console, folder: string): void {
  console.attempt(async () => (await transferDialogs.load()).showExport(console, folder));
}
