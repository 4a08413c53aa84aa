import { fleetRows, groupRows } from '@lockstep/reboot-coordinator/internal/description';
import { group, printableText, repeated, verb, warn } from '../../shell/index.ts';
import { withOperator } from '../operator.ts';
import { lengthOf } from '../option-values.ts';
import { fleetAnswer, groupsAnswer } from './policy-answers.ts';
import { settingOptions } from './setting-options.ts';

const changeOptions = {
  '--dry-run': 'print which hosts would reboot, and when, and write nothing',
  '--yes': 'let more hosts go down than before without asking, and at once',
};

const conditionHelp = `
A condition must hold before each reboot. Example: alerts:http://prometheus:9090 (no alert fires).
The coordinator checks it, which is one of the agents, or "reboot serve" if that runs.`;

export const groups = group({
  name: 'groups',
  summary: 'declare groups: how many hosts may be down, and when',
  description:
    'Manages groups of hosts. The policy of a group limits how many hosts may be down, and ' +
    'when.',
  verbs: [
    verb({
      usage: 'set <name>',
      summary: 'declare a group, or change its policy',
      description:
        'Declares a group, or changes the given settings of a group. Other settings are not ' +
        'changed.',
      options: { ...settingOptions(groupRows), ...changeOptions },
      help: `
Repeated options replace the current list. Checks are unit:nginx.service, http://..., https://...,
tcp:127.0.0.1:5432, alerts:http://PROMETHEUS:9090?ignore=REGEX, command:LINE (a shell command) and
key:KEY (a key in the store). {id} in a check is replaced by the id of the host.
If --canary names the group itself, its first host tries each update, and the others wait.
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
    verb({
      usage: 'get [name]',
      summary: 'print the policy of a group, or of all groups',
      description: 'Prints the policy of a group, or of all groups, with the defaults.',
      examples: `
lockstep reboot groups get
lockstep reboot groups get web --output json`,
      table: true,
      async run(context, { name }) {
        const onUnreadable = (group: string, why: string): void => {
          const text = printableText(
            `the group ${group} cannot be read, so all hosts wait: ${why}`,
          );
          if (group === name) throw new Error(text);
          warn(context.io, text);
        };
        const all = await withOperator(context, (operator) => operator.groups({ onUnreadable }));
        return groupsAnswer(all, name);
      },
    }),
    verb({
      usage: 'open <name>',
      summary: 'let a group reboot outside of its windows once',
      description:
        'Lets the hosts of a group that need a reboot go outside of the windows and during ' +
        'blackouts, for some time. Limits, pauses and checks still apply.',
      options: {
        '--for <duration>': { help: 'time after which the windows apply again', default: '1h' },
        '--reason <text>': 'reason, for the history (required)',
      },
      examples: `
lockstep reboot groups set web --limit 1 --window 'Sat 02:00-05:00'
lockstep reboot groups open web --for 4h --reason CVE-2027-1234`,
      async run(context, { name, reason = '', for: length }) {
        const time = lengthOf(length);
        await withOperator(context, (operator) => operator.openGroup(name, reason, time));
        return {
          json: { opened: name, ...time },
          text: `hosts of the group ${name} may reboot outside of the windows for ${length}\n`,
        };
      },
    }),
    verb({
      usage: 'close <name>',
      summary: 'end an order of "open" early',
      description:
        'Ends an order of "open" early: hosts without a slot wait for the windows again.',
      examples: `
lockstep reboot groups set web --limit 1
lockstep reboot groups open web --reason CVE-2027-1234
lockstep reboot groups close web`,
      async run(context, { name }) {
        await withOperator(context, (operator) => operator.closeGroup(name));
        return { json: { closed: name }, text: `the windows of the group ${name} apply again\n` };
      },
    }),
    verb({
      usage: 'remove <name>',
      summary: 'remove a group without hosts',
      description: 'Removes a group and its policy. Refused while the group has hosts or failures.',
      options: { '--reason <text>': 'reason, for the history' },
      examples: `
lockstep reboot groups set old --limit 1
lockstep reboot groups remove old --reason 'merged into web'`,
      async run(context, { name, reason }) {
        await withOperator(context, (operator) => operator.removeGroup(name, reason));
        return { json: { removed: name }, text: `the group ${name} is removed\n` };
      },
    }),
  ],
});

export const fleet = group({
  name: 'fleet',
  summary: 'set limits and windows for all groups together',
  description:
    'Manages the policy for all groups together, which applies in addition to the policy of ' +
    'each group.',
  verbs: [
    verb({
      usage: 'set',
      summary: 'change the policy for all groups',
      description:
        'Changes the given settings for all groups together. Other settings are not changed.',
      options: {
        ...settingOptions(fleetRows),
        '--notify <url>': {
          help: 'webhook to which the coordinator sends messages; can be repeated',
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
    verb({
      usage: 'get',
      summary: 'print the policy for all groups',
      description: 'Prints the policy for all groups together, with the defaults.',
      examples: `
lockstep reboot fleet get
lockstep reboot fleet get --output table`,
      table: true,
      async run(context) {
        const { shownWebhooks } = await import('./shown-webhooks.ts');
        return withOperator(context, async (operator) =>
          fleetAnswer(await operator.fleetPolicy(), await shownWebhooks(operator)),
        );
      },
    }),
  ],
});
