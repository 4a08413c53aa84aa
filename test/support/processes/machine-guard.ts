/**
 * The guard for tests that run commands taken from help text, messages or the manual. Those are
 * written for a real host, and editing one must not turn a test into something that changes the
 * machine it runs on. Call it after moving the addresses and paths to the test's own.
 */
import assert from 'node:assert/strict';
import { tmpdir } from 'node:os';
import { fileURLToPath } from 'node:url';
import { diskTmpdir } from '../../runner/environment.ts';

const systemPrograms = `sudo systemctl systemd-run service reboot shutdown kill pkill crontab mount
  apt apt-get dpkg dnf rpm npm git docker podman kubectl ssh scp useradd chown update-grub
  grub-reboot grub-set-default grub-editenv`.split(/\s+/);

/** Captures each word that a shell, or the CLI after `--`, would run as a program. */
const program =
  /(?:^|[|;&({`]|\s--\s)\s*(?:(?:\w+=\S*|exec|env|if|then|else|do|until|while)\s+)*(?:\S*bin\/)?([\w-]+)(?=\s|$|[;|&)`])/gm;

/** A test may use these directories, even if they are below one of the system's. */
const ownPaths = [tmpdir(), diskTmpdir(), fileURLToPath(new URL('../../..', import.meta.url))];

const rules: readonly (readonly [pattern: RegExp, hazard: string])[] = [
  [/\b(?!127\.|0\.0\.0\.0)\d+\.\d+\.\d+\.\d+\b/, 'names another host'],
  [/(?<!--allow-origin )https?:\/\/(?!([^\s/]*@)?(127\.|localhost))/, 'names another host'],
  [/(?<![\w.~/}-]|@\S+:)\/(boot|etc|opt|run|srv|usr(?!\/bin\/)|var)\//, 'names a system directory'],
  [
    /\b(member (init|invite|join)|reboot (init|join|run|nginx|end-trial-boots))\b(?![^\n|;&]*--dry-run)/,
    "changes this machine's services or boot loader",
  ],
  [/\breboot agent(?!\S)(?!.*--dry-run)(?!.*--reboot-command '?(echo|true)\b)/, 'could reboot'],
  [/\breboot agent(?!\S)(?!.*--dry-run).*--(install|trial-boot)\b/, 'installs updates'],
];

export interface GuardOptions {
  /** Programs that the test has replaced with harmless scripts. */
  readonly stubbed?: readonly string[];
}

/** Returns why a test must not run these shell commands, or undefined if it can. */
export function hazardIn(script: string, { stubbed = [] }: GuardOptions = {}): string | undefined {
  const commands = [process.execPath, ...ownPaths]
    .map((path) => path.replace(/\/$/, ''))
    .reduce(
      (text, path) => text.replaceAll(new RegExp(`(?<![\\w/])${escaped(path)}`, 'g'), 'own'),
      script,
    )
    .replace(/^\s*#.*$/gm, '')
    .replaceAll('\\\n', ' ');
  const name = [...commands.matchAll(program)]
    .map(([, word = '']) => word)
    .find((word) => systemPrograms.includes(word) && !stubbed.includes(word));
  if (name !== undefined) return `runs ${name}`;
  return rules.find(([pattern]) => pattern.test(commands))?.[1];
}

/** Returns the commands, or fails the test if they could change this machine. */
export function harmless(script: string, options?: GuardOptions): string {
  const hazard = hazardIn(script, options);
  assert.ok(hazard === undefined, `a test must not run this, because it ${hazard}:\n${script}`);
  return script;
}

function escaped(text: string): string {
  return text.replace(/[\\^$.*+?()[\]{}|]/g, '\\$&');
}
