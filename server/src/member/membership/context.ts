import type { Command } from '../../core/commands/command.ts';
import type { Raft } from '../../core/raft/raft.ts';
import type { Machine } from '../../core/state-machine.ts';
import type { DiskSpace } from '../background/disk-space.ts';
import type { Quota } from '../background/quota.ts';
import type { Health } from '../health/health.ts';
import type { LeaderTracker } from '../leader-tracker.ts';
import type { MemberOptions } from '../options.ts';
import type { Links } from '../peers/links.ts';
import type { Outcome } from '../proposals.ts';

export interface MembershipContext {
  readonly options: MemberOptions;
  readonly raft: Raft;
  readonly machine: Machine;
  readonly health: Pick<Health, 'reason'>;
  readonly links: Links;
  readonly quota: Quota;
  readonly disk: DiskSpace;
  readonly leaderTracker: LeaderTracker;
  readonly appliedIndex: number;
  readonly joined: boolean;
  readonly running: boolean;
  propose(command: Command, done: (outcome: Outcome) => void): void;
  wakeUp(): void;
  fail(error: Error): void;
}
