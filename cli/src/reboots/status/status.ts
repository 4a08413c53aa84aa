import { defineCommand, repeated, UsageError } from '../../framework/index.ts';
import { singleValue } from '../option-values.ts';

export const statusCommands = [
  defineCommand({
    usage: 'status [host]',
    summary: "print each group's hosts and what is blocking them",
    place: 'first',
    description:
      "Prints each group's slots, windows and blockers, and which of its hosts hold a slot, " +
      'are waiting, are down or need no reboot. Suggests a command when a group or host is ' +
      'stuck. With HOST, explains why that host is not rebooting.',
    options: {
      '--group <name>': 'print only this group, with all its hosts',
      '--label <label>': {
        help: 'print only hosts with this label; can be repeated',
        collect: repeated,
      },
      '--watch': 'keep the display updated, or print each change, until Ctrl-C',
    },
    examples: `
lockstep reboot status
lockstep reboot status --group web --output table
# until Ctrl-C
lockstep reboot status --watch`,
    async parse({ host, group, label, watch }) {
      if (host !== undefined && group !== undefined) {
        throw new UsageError('a host and --group cannot be used together');
      }
      if (host !== undefined && label !== undefined) {
        throw new UsageError('a host and --label cannot be used together');
      }
      const { labelsOf } = await import('../labels.ts');
      return { shown: { host, group, labels: labelsOf(label) }, watch };
    },
    table: { except: ({ watch }) => (watch ? '--watch' : undefined) },
    async run(context, { shown, watch }) {
      const { followStatus, readStatus } = await import('./fleet-status.ts');
      return watch ? followStatus(context, shown) : readStatus(context, shown);
    },
  }),
  defineCommand({
    usage: 'patched',
    summary: 'check whether any host still needs a reboot, or lacks a fix',
    description:
      'Prints the hosts that are waiting to reboot and for how long, the hosts that cannot ' +
      'tell whether they need to, and the groups that need attention. Exits with 0 if there ' +
      'are none, and 5 otherwise. Agents check their sources once per --poll interval, so ' +
      'wait that long after an update. Updates that are not installed yet are detected if ' +
      'the agent uses --install, and otherwise only among the security updates that apt lists. ' +
      'While a group is open, its agents must also have refreshed their package lists.\n\n' +
      'With --package, asks every agent now, and exits with 0 only if each host that has that ' +
      'binary or source package has at least that version and needs no reboot. Fails if no ' +
      'host has it, or one cannot answer. "linux" and "kernel" mean the running kernel, and a ' +
      'version without an epoch has the installed one. Requires write access to the fleet.',
    options: {
      '--group <name>': {
        help: 'check only this group, and print all its hosts',
        collect: singleValue,
      },
      '--package <fix>': {
        help: "check only that every host runs this fix, as 'NAME>=VERSION'",
        collect: singleValue,
      },
    },
    examples: `
lockstep reboot patched || echo 'not yet'
lockstep reboot patched --package 'openssl>=3.0.16-1~deb12u1' || echo 'not yet'`,
    async parse({ group, package: fix }) {
      if (fix === undefined) return { group, wanted: undefined };
      const { parseWanted } = await import('@lockstep/reboot-coordinator/internal/policy');
      const { orUsageError } = await import('../usage-errors.ts');
      return { group, wanted: orUsageError(() => parseWanted(fix), '--package') };
    },
    async run(context, { group, wanted }) {
      const { readPackageReport, readPatchReport } = await import('./patch-reports.ts');
      return wanted ? readPackageReport(context, group, wanted) : readPatchReport(context, group);
    },
  }),
];
