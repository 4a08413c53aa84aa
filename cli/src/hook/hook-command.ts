import { exitText, ProcessGroup } from '@lockstep/client/internal/node';
import { type Io, type StopSignal, warn } from '../shell/io.ts';

/** Runs a command after changes, one run at a time. */
export class HookCommand {
  readonly #words: readonly string[];
  #running: ProcessGroup | undefined;
  #signals = 0;

  constructor(words: readonly string[]) {
    this.#words = words;
  }

  /**
   * Resolves when the command has exited.
   * @param input standard input of the command.
   * @returns why it failed; undefined on success.
   */
  async run(env: NodeJS.ProcessEnv, input: Uint8Array): Promise<string | undefined> {
    const group = new ProcessGroup(this.#words, { env, stdio: ['pipe', 'inherit', 'inherit'] });
    this.#running = group;
    group.child?.stdin?.on('error', () => {}); // The command may exit without reading its input.
    group.child?.stdin?.end(input);
    const exit = await group.exited;
    this.#running = undefined;
    return exit.code === 0 ? undefined : exitText(this.#words[0] ?? '', exit);
  }

  /**
   * Forwards the first signal to the command, with a warning that it may still be running, and kills it on the second.
   */
  stop(signal: StopSignal, io: Io): void {
    this.#signals++;
    const kills = this.#signals > 1;
    if (this.#running?.send(kills ? 'SIGKILL' : signal) && !kills)
      warn(io, 'waiting for the command to exit; press Ctrl-C again to kill it');
  }
}
