import { fleetRows, groupRows } from '@lockstep/reboot-coordinator/internal/description';
import { defineCommand, group, printableText, repeated, warn } from '../../framework/index.ts';
import { withOperator } from '../with-operator.ts';
import { fleetAnswer, groupsAnswer } from './policy-output.ts';
import { settingOptions } from './setting-options.ts';

const changeOptions = {
  '--dry-run': 'print which hosts would reboot and when, without changing anything',
  '--yes': 'apply a higher limit immediately, without asking for confirmation',
};

const conditionHelp = `
Conditions must be met before each reboot, for example alerts:http://prometheus:9090 (no alerts are
firing). They are evaluated by the coordinator: "reboot serve" if it is running, otherwise an agent.`;

export const groups = group({
  name: 'groups',
  summary: 'declare groups: how many hosts may be down, and when',
  description:
    "Manages groups of hosts. A group's policy limits how many of its hosts may be down, " +
    'and when.',
  commands: [
    defineCommand({
      usage: 'set <name>',
      summary: 'declare a group or change its policy',
      description:
        'Declares a group or updates the specified settings. Other settings are left unchanged.',
      options: { ...settingOptions(groupRows), ...changeOptions },
      help: `
Repeated options replace the current list. Checks are unit:nginx.service, http://..., https://...,
tcp:127.0.0.1:5432, alerts:http://PROMETHEUS:9090?ignore=REGEX, command:LINE (a shell command) and
key:KEY (a key in the store). {id} in a check is replaced with the host ID.
If --canary is the group itself, its first host tests each update while the others wait.
${conditionHelp}`,
      examples: `
lockstep reboot groups set web --limit 2
# a percentage of the hosts, on Saturday nights
lockstep reboot groups set db --limit 10% --window 'Sat 02:00-05:00' --time-zone Europe/Rome
lockstep reboot groups set db --check tcp:127.0.0.1:5432 --soak 2m --gap 10m
# which hosts would reboot?
lockstep reboot groups set web --limit 50% --dry-run`,
      async run(context, { name, yes, dryRun }, command) {
        const { changeGroup } = await import('./change-policy.ts');
        return changeGroup(context, name, command.opts(), { yes, dryRun });
      },
    }),
    defineCommand({
      usage: 'get [name]',
      summary: 'print the policy for one group or all groups',
      description: 'Prints the policy for one group or all groups, including defaults.',
      examples: `
lockstep reboot groups get
lockstep reboot groups get web --output json`,
      table: true,
      async run(context, { name }) {
        const onUnreadable = (group: string, why: string): void => {
          const text = printableText(
            `the policy for group ${group} cannot be read, so no host can reboot: ${why}`,
          );
          if (group === name) throw new Error(text);
          warn(context.io, text);
        };
        const all = await withOperator(context, (operator) => operator.groups({ onUnreadable }));
        return groupsAnswer(all, name);
      },
    }),
    defineCommand({
      usage: 'open [name]',
      summary: 'check for updates now, and reboot outside the windows',
      description:
        "Temporarily lets a group's hosts reboot outside the maintenance windows and during " +
        'blackouts, if they need to. Agents that use apt or --install check for updates at their next poll, ' +
        'and "patched" waits for that. Limits, canary periods, pauses and checks still apply.',
      options: {
        '--all': 'open every group',
        '--for <duration>': { help: 'how long before the windows apply again', default: '1h' },
        '--canary-for <duration>': 'shorten the canary period during that time',
        '--reason <text>': 'reason to record in the history (required)',
      },
      examples: `
lockstep reboot groups set web --limit 1 --window 'Sat 02:00-05:00'
lockstep reboot groups open web --for 4h --reason CVE-2027-1234
lockstep reboot groups open --all --canary-for 5m --reason CVE-2027-1234`,
      async run(context, { name, all, reason = '', for: length, canaryFor }) {
        const { openGroups } = await import('./open-groups.ts');
        return openGroups(context, { name, all, reason, length, canaryFor });
      },
    }),
    defineCommand({
      usage: 'close [name]',
      summary: 'undo "open" before it expires',
      description:
        'Undoes "open" before it expires, so hosts without a slot wait for a maintenance window again.',
      options: { '--all': 'close every group that was opened' },
      examples: `
lockstep reboot groups set web --limit 1
lockstep reboot groups open web --reason CVE-2027-1234
lockstep reboot groups close web`,
      async run(context, { name, all }) {
        const { changeGroups } = await import('./change-groups.ts');
        const names = await changeGroups(
          context,
          { name, all, includes: ({ opened }) => opened !== undefined },
          (operator, one) => operator.closeGroup(one),
        );
        return {
          json: { closed: name ?? names },
          text: names.map((one) => `the maintenance windows for group ${one} apply again`),
        };
      },
    }),
    defineCommand({
      usage: 'remove <name>',
      summary: 'remove an empty group',
      description:
        'Removes a group and its policy. Fails if the group still has hosts or recorded failures.',
      options: { '--reason <text>': 'reason to record in the history' },
      examples: `
lockstep reboot groups set old --limit 1
lockstep reboot groups remove old --reason 'merged into web'`,
      async run(context, { name, reason }) {
        await withOperator(context, (operator) => operator.removeGroup(name, reason));
        return { json: { removed: name }, text: `removed group ${name}\n` };
      },
    }),
  ],
});

export const fleet = group({
  name: 'fleet',
  summary: 'set fleet-wide limits and windows',
  description: "Manages the fleet-wide policy, which applies on top of each group's own policy.",
  commands: [
    defineCommand({
      usage: 'set',
      summary: 'change the fleet-wide policy',
      description: 'Updates the specified fleet-wide settings. Other settings are left unchanged.',
      options: {
        ...settingOptions(fleetRows),
        '--notify <url>': {
          help: 'webhook URL for notifications; can be repeated',
          collect: repeated,
        },
        '--no-notify': 'remove the webhooks',
        ...changeOptions,
      },
      help: conditionHelp,
      examples: `
lockstep reboot fleet set --limit 10% --zone-limit 3
lockstep reboot fleet set --blackout '2027-12-20..2028-01-02 00:00-24:00'`,
      async run(context, { yes, dryRun }, command) {
        const { changeFleet } = await import('./change-policy.ts');
        return changeFleet(context, command.opts(), { yes, dryRun });
      },
    }),
    defineCommand({
      usage: 'get',
      summary: 'print the fleet-wide policy',
      description: 'Prints the fleet-wide policy, including defaults.',
      examples: `
lockstep reboot fleet get
lockstep reboot fleet get --output table`,
      table: true,
      async run(context) {
        const { visibleWebhooks } = await import('./visible-webhooks.ts');
        return withOperator(context, async (operator) =>
          fleetAnswer(await operator.fleetPolicy(), await visibleWebhooks(operator)),
        );
      },
    }),
  ],
});
