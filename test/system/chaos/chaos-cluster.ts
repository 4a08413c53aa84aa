import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { Network } from '../../support/network/network.ts';
import { temporaryDirectory } from '../../support/processes/processes.ts';
import {
  behind,
  type MemberPlan,
  planMembers,
  RealCluster,
} from '../../support/processes/real-cluster.ts';
import type { Server } from '../../support/processes/server.ts';
import type { Fault } from '../faults/fault.ts';
import { type SmallDisk, smallDisk } from '../support/small-disk.ts';
import type { Tools } from './tools.ts';

export interface ChaosFault extends Fault<ChaosCluster> {
  /** Whether no other fault may run in the same round. */
  readonly isAlone?: boolean;
  readonly needs?: Exclude<keyof Tools, 'isInside'>;
}

/**
 * Small limits, so that a short run writes many log and snapshot files and a full disk is noticed
 * soon.
 */
const flags = [
  ...[
    '--wal-segment-bytes',
    '65536',
    '--snapshot-bytes-min',
    '131072',
    '--log-entries-kept',
    '500',
  ],
  ...['--auto-compaction-mode', 'off', '--hash-check-ms', '5000'],
];
const smallDiskMebibytes = 48;

/**
 * Members behind a network, with clocks that can be set. The last member has a small disk, which a
 * fault can fill.
 */
export class ChaosCluster extends RealCluster {
  readonly disk: SmallDisk | undefined;

  private constructor(plans: readonly MemberPlan[], network: Network, disk: SmallDisk | undefined) {
    super(plans, network);
    this.disk = disk;
  }

  static async plan(count: number, tools: Tools): Promise<ChaosCluster> {
    const disk = 'path' in tools.mounts ? smallDisk(smallDiskMebibytes) : undefined;
    const plans = (await planMembers(count, flags)).map((plan, at) => {
      const dataDir =
        disk !== undefined && at === count - 1 ? join(disk.directory, plan.name) : plan.dataDir;
      return { ...plan, dataDir, variables: clockVariables(tools) };
    });
    const network = new Network();
    return new ChaosCluster(await behind(network, plans), network, disk);
  }

  planOf(server: Server): MemberPlan {
    return this.member(this.members.findIndex(({ name }) => name === server.name)).plan;
  }

  /** Sets the wall clock of a member to the true time plus `seconds`. */
  setClock(member: Server, seconds: number): void {
    const file = this.planOf(member).variables?.FAKETIME_TIMESTAMP_FILE;
    if (file !== undefined) writeFileSync(file, `${seconds < 0 ? '' : '+'}${seconds}`);
  }
}

/**
 * Returns environment variables for libfaketime, which changes the wall clock but not the monotonic
 * clock.
 */
function clockVariables({ faketime }: Tools): Record<string, string> {
  if ('missing' in faketime) return {};
  const file = join(temporaryDirectory(), 'clock');
  writeFileSync(file, '+0');
  return {
    LD_PRELOAD: faketime.path,
    FAKETIME_TIMESTAMP_FILE: file,
    FAKETIME_NO_CACHE: '1',
    FAKETIME_DONT_FAKE_MONOTONIC: '1',
    DONT_FAKE_MONOTONIC: '1',
    NO_FAKE_STAT: '1',
  };
}
