/**
 * The guardian process, which outlives a lock holder. It is a shell that starts Node only once the
 * holder has died.
 */
import { type ChildProcess, type SpawnOptions, spawn } from 'node:child_process';
import { existsSync } from 'node:fs';
import type { Writable } from 'node:stream';
import type { GuardianProgram } from './guardian-program-node.ts';
import { type Instructions, instructionNames } from './instructions-node.ts';

const shell = '/bin/sh';

/**
 * Reads instructions until the kernel closes the holder's end of the pipe.
 * - The program's script arrives on descriptor 3, because `read` takes a system call for each byte.
 * - Descriptor 4 keeps the executable available on Linux, in case a deploy deletes it.
 * - Signals are ignored rather than trapped, because a trap would interrupt `read`.
 * - Node doesn't inherit that, and systemd sends SIGTERM when the holder dies, so the script
 *   retries.
 * - `printf` is usually a builtin, so passwords don't show up in the process list.
 * - Linux limits an argument or environment variable to 128 KiB. The script is therefore never
 *   exported, and arrives in several lines, which `printf` joins.
 * - Node gets no terminal, because it would reset the terminal modes on exit.
 */
const script = `# guardian
trap '' HUP INT QUIT TERM USR1 USR2 PIPE
set +a -f
unset name value script ${instructionNames.join(' ')}
script= IFS='
'
[ -r "$GUARDIAN_NODE" ] && exec 4<"$GUARDIAN_NODE"
[ -z "$GUARDIAN_HAS_SCRIPT" ] || script=$(cat <&3 2>/dev/null) ||
  while read -r value; do script=$script$value$IFS; done <&3
while IFS=' ' read -r name value; do eval "$name=\\$value"; done
[ "\${group:-0}" -gt 1 ] && kill -s KILL -- "-$group" 2>/dev/null
[ -e "$GUARDIAN_NODE" ] || GUARDIAN_NODE=/proc/self/fd/4
[ -d "$PWD" ] || cd /
for attempt in 1 2 3; do
  said=$(printf '%s' $script \${script:+"$IFS"} ${instructionNames.map((name) => `"${name} $${name}$IFS"`).join(' ')} |
    "$GUARDIAN_NODE" "$GUARDIAN_FIRST" \${GUARDIAN_SECOND:+"$GUARDIAN_SECOND"} 2>&1)
  [ $? -gt 128 ] || break
done
[ -z "$said" ] || printf '%s\\n' "$said" >&2`;

/** Keeps a guardian running with the latest instructions. Does not keep this process alive. */
export class GuardianProcess {
  readonly #program: GuardianProgram;
  readonly #lines = new Map<string, string>();
  #child: ChildProcess | undefined;
  /** Resolves once all instructions so far are in the pipe, or with the error that prevented it. */
  #written: Promise<Error | undefined> = Promise.resolve(undefined);
  /** The same for the program's script. */
  #scriptWritten: Promise<Error | undefined> | undefined;

  constructor(program: GuardianProgram) {
    this.#program = program;
    // When PID 1 of a container dies, the kernel kills all its other processes, including a
    // guardian.
    if (process.pid !== 1) this.#child = this.#start();
  }

  /**
   * Sends changed instructions to the guardian. Resolves once they would survive this process's
   * death, or with an error.
   */
  tell(instructions: Partial<Omit<Instructions, 'pids'>>): Promise<Error | undefined> {
    let text = '';
    for (const [name, value] of Object.entries(instructions)) {
      const line = formatInstruction(name, value);
      if (this.#lines.get(name) !== line) text += line;
      this.#lines.set(name, line);
    }
    if (text !== '' && this.#child !== undefined) this.#write(this.#child, text);
    return Promise.all([this.#written, this.#scriptWritten]).then(([one, other]) => one ?? other);
  }

  dismiss(): void {
    if (this.#child?.pid === undefined) return;
    // Waits for the exit, so that no zombie is left in a container.
    this.#child.removeAllListeners('exit').ref();
    this.#child.kill('SIGKILL');
  }

  #start(): ChildProcess {
    const child = spawnGuardian(this.#program);
    const failure = new Promise<Error>((resolve) => child.on('error', resolve));
    if (child.pid === undefined) this.#written = failure;
    child.stdin?.on('error', () => {}); // The callback of the write gets the error too.
    child.once('exit', (_code, signal) => {
      if (signal !== null && restartSignals.has(signal)) this.#child = this.#start();
    });
    child.unref();
    this.#scriptWritten = sendScript(child, this.#program.script);
    const pids = formatInstruction('pids', { holder: process.pid, guardian: child.pid });
    this.#write(child, [pids, ...this.#lines.values()].join(''));
    return child;
  }

  #write({ pid, stdin }: ChildProcess, text: string): void {
    if (pid === undefined || stdin === null) return;
    this.#written = write(stdin, text);
  }
}

function write(pipe: Writable, text: string): Promise<Error | undefined> {
  return new Promise((resolve) => {
    pipe.write(text, (error) => resolve(error ?? undefined));
  });
}

/** A shell has a pipe for the script. Without a shell, the script precedes the instructions. */
function sendScript(
  { pid, stdin, stdio }: ChildProcess,
  script: string | undefined,
): Promise<Error | undefined> | undefined {
  if (pid === undefined || stdin === null || script === undefined) return undefined;
  const pipe = stdio[3] as Writable | undefined;
  if (pipe === undefined) return write(stdin, `${script}\n`);
  pipe.on('error', () => {}); // The callback of the write gets the error too.
  const lines = script.match(/.{1,16000}/gsu) ?? [];
  return write(pipe, `${lines.join('\n')}\n`).finally(() => pipe.destroy());
}

/**
 * The guardian is restarted if one of these signals kills it. It isn't restarted after a crash,
 * which would only recur.
 */
const restartSignals: ReadonlySet<string> = new Set(['SIGKILL', 'SIGTERM', 'SIGINT', 'SIGHUP']);

function formatInstruction(name: string, value: unknown): string {
  return `${name} ${JSON.stringify(value)}\n`;
}

function spawnGuardian(program: GuardianProgram): ChildProcess {
  const { execPath, execArgv, env } = process;
  // Pass on only the CA trust flags. Other flags would load the holder's code or open its debugger
  // port.
  const caFlags = [env.NODE_OPTIONS, ...execArgv].join(' ').match(/--use-\w+-ca\b/g) ?? [];
  const [first, second] = program.args;
  const hasScript = program.script !== undefined;
  const options: SpawnOptions = {
    // In a session of its own, the guardian survives a kill of the holder's process group.
    detached: true,
    windowsHide: true,
    stdio: ['pipe', 'ignore', 'inherit'],
    env: {
      ...env,
      ...program.env,
      NODE_OPTIONS: caFlags.join(' '),
      // Pass these in the environment. As arguments, they would make `pkill -f lockstep` kill the
      // guardian along with the holder.
      GUARDIAN_NODE: execPath,
      GUARDIAN_FIRST: first,
      GUARDIAN_SECOND: second ?? '',
      GUARDIAN_HAS_SCRIPT: hasScript ? '1' : '',
    },
  };
  if (!existsSync(shell)) return spawn(execPath, second ? [first, second] : [first], options);
  if (hasScript) options.stdio = ['pipe', 'ignore', 'inherit', 'pipe'];
  return spawn(shell, ['-c', script], options);
}
