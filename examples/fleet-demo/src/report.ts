import { faultsOf, type GroupResult, type HostResult, type Result } from './rollout-result.ts';

export function reportOf(result: Result): string[] {
  const { update, rollout, groups } = result;
  const lines = [
    '',
    'group   requests  failed  peak hosts down: not running, out of rotation',
    ...groups.map(groupLine),
    '',
    'host    version   now       not running   out of rotation  boot IDs (pid)',
    ...groups.flatMap(({ hosts }) => hosts.map(hostLine)),
    '',
  ];
  if (rollout.killed !== undefined) {
    lines.push(`The cluster's leader, ${rollout.killed}, was killed during the rollout.`);
  }
  const held = rollout.last?.hosts.find(({ state }) => state === 'waiting');
  if (update.isBad && held !== undefined) {
    const why = held.whyNot?.map(({ message }) => message).join('; ');
    lines.push(`Why ${held.id} is not rebooting: ${why}.`);
  }
  return [...lines, ...faultsOf(result).map((fault) => `FAILED: ${fault}`), ''];
}

function groupLine({ name, limit, served, failed, mostOff, mostOut }: GroupResult): string {
  const counts = `${number(served, 8)}  ${number(failed, 6)}`;
  return `${name.padEnd(6)}  ${counts}  ${mostOff} and ${mostOut}; limit ${limit}`;
}

function hostLine({ name, version, state, offMs, outMs, boots }: HostResult): string {
  const ids = boots.map(({ id, pid }) => `${id} (${pid})`).join(' -> ');
  const times = `${seconds(offMs, 12)}  ${seconds(outMs, 16)}`;
  return `${name.padEnd(6)}  ${version.padEnd(8)}  ${state.padEnd(7)}  ${times}  ${ids}`;
}

export function summaryOf(results: readonly Result[], tookMs: number): string {
  const faults = results.flatMap(faultsOf);
  const all = results.flatMap(({ groups }) => groups);
  const served = all.reduce((sum, group) => sum + group.served, 0);
  const failed = all.reduce((sum, group) => sum + group.failed, 0);
  const counts = `${served.toLocaleString('en')} requests served, ${failed.toLocaleString('en')} failed`;
  const took = `${Math.round(tookMs / 1000)} s`;
  if (faults.length > 0) return `demo:fleet FAILED in ${took}: ${counts}; ${faults.join('; ')}`;
  const ends = results.map(endOf).join(', ');
  return `demo:fleet passed in ${took}: ${counts}, no group over its limit; ${ends}`;
}

function endOf({ update, groups }: Result): string {
  const hosts = groups.flatMap((group) => group.hosts);
  const onNew = hosts.filter(({ version }) => version === update.version).length;
  if (update.isBad)
    return `the bad update was blocked with ${hosts.length - onNew} of ${hosts.length} hosts still on the old version`;
  return `${onNew} of ${hosts.length} hosts rebooted into the good update`;
}

function number(value: number, width: number): string {
  return value.toLocaleString('en').padStart(width);
}

function seconds(ms: number, width: number): string {
  return (ms === 0 ? '-' : `${(ms / 1000).toFixed(1)} s`).padStart(width);
}
