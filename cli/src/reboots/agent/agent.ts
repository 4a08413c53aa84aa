import { verb, warn } from '../../shell/index.ts';
import { agentOptions } from './agent-options.ts';

export const agent = verb({
  usage: 'agent',
  summary: 'run the agent of this host: request slots, drain, reboot, verify',
  description:
    'Reboots this host when necessary: requests a slot, drains and reboots the host, and ' +
    'releases the slot when all checks pass. Runs until Ctrl-C; usually started as a service.',
  options: agentOptions,
  help: `
Sources: debian, suse, needs-restarting, rpm-ostree, file:/PATH, and command:LINE, which exits with
0 if a reboot is needed and with 1 if not. The default sources depend on the host.
Checks: see "lockstep reboot groups set". The checks of the group must pass, too. From the drain
until the undrain or the reboot, checks get LOCKSTEP_DRAINED=1.

Commands run in a shell, with these variables in their environment:
  LOCKSTEP_HOST, LOCKSTEP_GROUP, LOCKSTEP_GRANT  the host, its group and its slot
  LOCKSTEP_REASON                                why a reboot is needed
  LOCKSTEP_PHASE                                 drain, undrain or reboot
The command of --install gets only LOCKSTEP_PHASE. For "list", it downloads the updates, and prints
each as NAME=VERSION. For "install", it installs them.
If the drain command fails, the slot is released. An agent that was killed repeats the command that
was running, so commands must be idempotent.

--dry-run prints the results of sources and checks, the policy of the group, and whether the host
would get a slot now. It requests no slot, and writes nothing to the store or the state directory.`,
  examples: `
lockstep reboot agent --group web --id w2 --no-member --dry-run
# only prints a line instead of rebooting; needs no privileges
lockstep reboot agent --group web --id w2 --state-dir agent --reboot-command 'echo now'`,
  async run(context, options) {
    const { runAgent } = await import('./run-agent.ts');
    return runAgent(context, options);
  },
});

export const endTrialBoots = verb({
  usage: 'end-trial-boots',
  summary: 'restore the settings of GRUB that --trial-boot has changed',
  description:
    'Lets GRUB start the newest kernel again, unless that one has failed its trial or was ' +
    'stopped. Use it on a host whose agent no longer runs. An agent that starts without ' +
    '--trial-boot does the same, and so does the removal of the package.',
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
    if (!wasOn) return { json: { wasOn }, text: ['trial boots were not on'] };
    const timer = await idleTimerText(system);
    if (timer !== undefined) warn(io, timer);
    return { json: { wasOn }, text: [await trialsEndedText('/')] };
  },
});
