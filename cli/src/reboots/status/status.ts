import { repeated, UsageError, verb } from '../../shell/index.ts';
import { once } from '../option-values.ts';

export const statusVerbs = [
  verb({
    usage: 'status [host]',
    summary: 'print the hosts of each group, and what blocks them',
    place: 'first',
    description:
      'Prints the slots and the windows of each group, what blocks the group, and its hosts: ' +
      'those that hold a slot, wait, are down, or need no reboot. Names the command that helps ' +
      'a group or host that waits. With HOST, prints why this host does not reboot.',
    options: {
      '--group <name>': 'print only this group, with all its hosts',
      '--label <label>': {
        help: 'print only hosts with this label; can be repeated',
        collect: repeated,
      },
      '--watch': 'redraw the terminal on changes, or print each change, until Ctrl-C',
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
  verb({
    usage: 'patched',
    summary: 'tell whether any host still needs a reboot',
    description:
      'Prints the hosts that wait for a reboot and since when, the hosts that cannot tell ' +
      'whether they need one, and the groups that need you. Exits with 0 if there are none, ' +
      'and otherwise with 5. Each agent asks its sources once in --poll, so after an update, ' +
      'wait that long first. It sees updates that are not installed yet only if the agent has ' +
      '--install, and services that run replaced libraries only if the host has needrestart.',
    options: {
      '--group <name>': { help: 'look only at this group, and print all its hosts', collect: once },
    },
    examples: "lockstep reboot patched || echo 'not yet'",
    async run(context, { group }) {
      const { readPatchReport } = await import('./fleet-status.ts');
      return readPatchReport(context, group);
    },
  }),
];
