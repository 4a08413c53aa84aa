import { defineCommand, warn } from '../../framework/index.ts';
import { agentOptions } from './agent-options.ts';

export const agent = defineCommand({
  usage: 'agent',
  summary: "run this host's agent: request slots, drain, reboot, verify",
  description:
    'Reboots this host when necessary: requests a slot, drains and reboots the host, and ' +
    'releases the slot when all checks pass. Runs until Ctrl-C; usually started as a service.',
  options: agentOptions,
  help: `
Sources are debian, suse, needs-restarting, rpm-ostree, file:/PATH and command:LINE, which must exit
with 0 if a reboot is needed and 1 if not. The default sources depend on the host.
For check formats, see "lockstep reboot groups set". The group's checks must also pass. From the
drain until the undrain or reboot, checks run with LOCKSTEP_DRAINED=1.

Commands run in a shell with these environment variables:
  LOCKSTEP_HOST, LOCKSTEP_GROUP, LOCKSTEP_GRANT  the host, its group and its slot
  LOCKSTEP_REASON                                why a reboot is needed
  LOCKSTEP_PHASE                                 drain, undrain or reboot
The --install command gets only LOCKSTEP_PHASE. For "list", it must download the updates and print
each one as NAME=VERSION. For "install", it must install them.
If the drain command fails, the slot is released. An agent that was killed reruns the command it was
running, so commands must be idempotent.

--dry-run prints the source and check results, the group's policy, and whether the host would get a
slot now. It does not request a slot or write to the store or the state directory.`,
  examples: `
lockstep reboot agent --group web --id w2 --no-member --dry-run
# runs echo instead of rebooting; needs no privileges
lockstep reboot agent --group web --id w2 --state-dir w2 --source debian --reboot-command echo`,
  async run(context, options) {
    const { runAgent } = await import('./run-agent.ts');
    return runAgent(context, options);
  },
});

export const endTrialBoots = defineCommand({
  usage: 'end-trial-boots',
  summary: 'restore the GRUB settings changed by --trial-boot',
  description:
    'Makes GRUB boot the newest kernel again, unless that kernel failed its trial boot or ' +
    'is blocked. Use this on a host that no longer runs an agent. Starting the agent ' +
    'without --trial-boot or removing the package has the same effect.',
  examples: `
lockstep reboot end-trial-boots`,
  async run({ io }) {
    const { switchTrialsOff } = await import('@lockstep/reboot-coordinator/node');
    const { idleTimerText, trialsEndedText } = await import(
      '@lockstep/reboot-coordinator/internal/node'
    );
    const { signal } = new AbortController();
    const system = { root: '/', env: { ...io.env }, signal };
    const wasOn = await switchTrialsOff(system);
    if (!wasOn) return { json: { wasOn }, text: ['trial boots were not enabled'] };
    const timer = await idleTimerText(system);
    if (timer !== undefined) warn(io, timer);
    return { json: { wasOn }, text: [await trialsEndedText('/')] };
  },
});
