import { killCommand, quotedArgument } from '../framework/shell-syntax.ts';

interface DevCluster {
  /** How to run the CLI. */
  readonly command: string;
  readonly endpoints: string;
  /** The process ID of a member, and what happens once it is killed. */
  readonly pid: number | undefined;
  readonly afterKill: string;
}

/** Returns the commands that `lockstep dev` suggests. */
export function nextSteps(
  { command, endpoints, pid, afterKill }: DevCluster,
  platform: string = process.platform,
): string {
  const kill = killCommand(pid, platform);
  if (platform !== 'win32') {
    return `  export LOCKSTEP_ENDPOINTS=${endpoints}
  ${command} put hello world
  ${command} status --output table
  ${kill}   # ${afterKill}
`;
  }
  // cmd.exe and PowerShell share no syntax for variables or comments.
  const to = `--endpoints ${quotedArgument(endpoints, platform)}`;
  return `  ${command} put hello world ${to}
  ${command} status --output table ${to}
To crash a member (${afterKill}):
  ${kill}
`;
}
