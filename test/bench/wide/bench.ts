/** `npm run bench -- --only wide`: every feature through every interface, worst ratio first. */
import { createRequire } from 'node:module';
import { join } from 'node:path';
import { fileURLToPath, pathToFileURL } from 'node:url';
import { comparedCheckout } from '../compared-release.ts';
import { etcd } from '../etcd.ts';
import { lockstep, lockstepProgram } from '../lockstep.ts';
import type { Options } from '../options.ts';
import { startDriver } from './driver.ts';
import { timeRanges, timeWrites } from './keys.ts';
import { timeLeases } from './leases.ts';
import { timeBackups, timeSecurity } from './operations.ts';
import { timeListings, timeLocks } from './recipes.ts';
import { formatWide } from './report.ts';
import { timeSettings } from './settings.ts';
import { Stage, type WideRow } from './stage.ts';
import { type Contender, Subject } from './subject.ts';
import { timeResumes, timeWatches } from './watches.ts';

/** Each group gets new members. */
const groups: Readonly<Record<string, (stage: Stage, dataRoot: string) => Promise<void>>> = {
  ranges: timeRanges,
  writes: timeWrites,
  leases: timeLeases,
  watches: timeWatches,
  resumes: timeResumes,
  settings: timeSettings,
  locks: timeLocks,
  listings: timeListings,
  backups: timeBackups,
  security: timeSecurity,
};

export async function benchWide(options: Options): Promise<string> {
  const { dataRoot, groups: names = Object.keys(groups) } = options;
  const unknown = names.find((name) => !Object.hasOwn(groups, name));
  if (unknown !== undefined)
    throw new Error(
      `invalid --groups "${unknown}"; valid values are ${Object.keys(groups).join(', ')}`,
    );
  const contenders = await contendersOf(options);
  const driver = startDriver();
  const rows: WideRow[] = [];
  for (const name of names) {
    const start = (one: Contender) => Subject.start(one, driver, dataRoot, name === 'security');
    const stage = new Stage(await Promise.all(contenders.map(start)), options.runs);
    try {
      await groups[name]?.(stage, dataRoot);
    } finally {
      for (const subject of stage.all) await subject.stop();
    }
    rows.push(...stage.rows);
  }
  driver.stop();
  return formatWide(rows);
}

/** Returns this checkout first, and etcd last. */
async function contendersOf(options: Options): Promise<Contender[]> {
  const own = fileURLToPath(new URL('../../..', import.meta.url));
  return [
    await lockstepIn('lockstep', own),
    ...(options.released ? [await lockstepIn('released', await comparedCheckout())] : []),
    { name: 'etcd', system: etcd(options.etcd), cli: ['etcdctl', '--command-timeout=60s'] },
  ];
}

async function lockstepIn(name: Contender['name'], checkout: string): Promise<Contender> {
  const command = join(checkout, 'cli/bin/lockstep.js');
  const entry = createRequire(join(checkout, 'package.json')).resolve('lockstep');
  const library = await import(pathToFileURL(entry).href);
  const cli = lockstepProgram([], command);
  return { name, system: lockstep([], command), cli, library, checkout };
}
