/** Parts of suggested commands. On Windows, they work in both cmd.exe and PowerShell. */
import { shellQuoted } from '@lockstep/client/internal/base';

export function quotedArgument(word: string, platform: string = process.platform): string {
  if (platform !== 'win32') return shellQuoted(word);
  return /^[\w.:/\\-]+$/.test(word) ? word : `"${word}"`;
}

export function killCommand(pid: number | undefined, platform: string = process.platform): string {
  return platform === 'win32' ? `taskkill /F /PID ${pid}` : `kill -9 ${pid}`;
}
