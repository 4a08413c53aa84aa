import { childCommandOf, defineCommand, UsageError, waitTime } from '../../framework/index.ts';

export const run = defineCommand({
  usage: 'run [command...]',
  shownUsage: '[options] -- command...',
  summary: 'drain this host, run a command and verify the host',
  place: 'first',
  connects: false,
  description:
    "Asks this host's agent for a slot, runs the command once the host is drained, and waits " +
    'until the host is healthy and back in rotation. Start it on every host for a rolling deploy, ' +
    'or run a shell for manual maintenance. Requires root.',
  options: {
    '--wait <duration>': 'maximum time to wait for a slot (default: no limit)',
    '--state-dir <directory>': "the agent's state directory, if it doesn't use a default one",
  },
  help: `
The command runs at most once, with your terminal, working directory and environment. Windows,
pauses and canaries don't delay it. If it fails or leaves the host unhealthy, the runs that are
waiting in the same group exit without running. To fix a bad deploy, deploy to all hosts again:
the broken host goes first.

The exit code is the command's own, or 121 (no slot in time), 122 (the command succeeded, but the
host was not verified), 125 (error; nothing ran), 126 (not executable) or 127 (not found).`,
  examples: `
lockstep reboot run -- ./deploy.sh
lockstep reboot run --wait 30m -- systemctl restart app
# manual maintenance, until you exit the shell
lockstep reboot run -- bash`,
  parse({ wait, stateDir }, self, { output }) {
    const command = childCommandOf(self);
    if (command === undefined)
      throw new UsageError(
        'specify a command after "--", for example: lockstep reboot run -- ./deploy.sh',
      );
    if (output !== 'simple')
      throw new UsageError(
        `--output ${output} cannot be used with a command, which writes its own output`,
      );
    return { command, waitMs: waitTime(wait).waitMs ?? Number.POSITIVE_INFINITY, stateDir };
  },
  async run({ io }, request) {
    const { runInSlot } = await import('./run-in-slot.ts');
    return runInSlot(io, request);
  },
});
