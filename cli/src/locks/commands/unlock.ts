import { type Cli, withExamples } from '../../shell/commands.ts';
import type { UnlockOptions } from '../unlock.ts';

export function addUnlockCommand({ program, context, run }: Cli): void {
  const unlock = program
    .command('unlock <name>')
    .summary('take a lock from a holder that is stuck')
    .description(
      'Shows the holder of a lock or a permit, asks, and takes the lock from this holder and from no later one. The ' +
        'holder is told first. The next one starts when the holder has stopped, or after its TTL. A holder that has ' +
        'not stopped by then may still work: only fencing tokens protect against it.',
    )
    .option(
      '--holder <token>',
      'free only the holder with this fencing token; needed if there are several',
    )
    .option('--yes', 'do not ask')
    .action(async (name: string, options: UnlockOptions) =>
      run((await import('../unlock.ts')).unlock(context(), name, options)),
    );
  withExamples(
    unlock,
    'lockstep unlock nightly\n# in a script, with the token from "lockstep inspect lock nightly"\nlockstep unlock nightly --holder 42 --yes',
  );
}
