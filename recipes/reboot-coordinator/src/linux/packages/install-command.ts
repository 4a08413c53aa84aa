/**
 * Installs updates with a user-supplied command. `LOCKSTEP_PHASE` tells it whether to `list` or
 * `install` them.
 */
import { oneLine } from '../../system/format-text.ts';
import { failureOf, runShell } from '../../system/shell-command.ts';
import { jobExitText, listBytesMax, listMsMax, type PackageSystem } from './package-system.ts';

export function installCommand(line: string, env: NodeJS.ProcessEnv): PackageSystem {
  return {
    refresh: async () => undefined,
    changedAt: async () => 0,
    async list(_stopped, signal) {
      const limits = { timeoutMs: listMsMax, outputBytesMax: listBytesMax };
      const end = await runShell(line, {
        ...limits,
        signal,
        env: { ...env, LOCKSTEP_PHASE: 'list' },
      });
      if (end.code !== 0) return { packages: [], fault: `cannot list updates: ${failureOf(end)}` };
      const packages = end.output
        .split('\n')
        .map((one) => one.trim())
        .filter(Boolean);
      // Validate the output, in case the command ignores the phase or prints other messages.
      const wrong = packages.find((one) => !/^[!-<>-~]{1,100}=[!-~]{1,100}$/.test(one));
      if (wrong === undefined) return { packages };
      const fault = `the update list contains a line that is not NAME=VERSION: ${oneLine(wrong, 100)}`;
      return { packages: [], fault };
    },
    // Pass the command through the environment, because systemd-run would expand the variables in
    // an argument. Without the exit, a missing printenv would look like a successful installation.
    installation: async () => ({
      words: ['sh', '-c', 'eval "`printenv LOCKSTEP_INSTALL || echo exit 127`"'],
      env: { LOCKSTEP_PHASE: 'install', LOCKSTEP_INSTALL: line },
    }),
    resultOf: async (end) =>
      end.code === 0 ? { isDone: true } : { isDone: false, hasBegun: true, why: jobExitText(end) },
  };
}
