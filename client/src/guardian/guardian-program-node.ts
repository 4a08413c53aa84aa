/** What the guardian runs once its holder has died, and how this process's executable runs it. */
import { embeddedScript } from '#embedded-script';
import { guardianArgument } from '../base/guardian-argument.ts';
import { invalid } from '../errors/errors.ts';

export interface GuardianProgram {
  /** One or two arguments for `process.execPath`. */
  readonly args: readonly [string, string?];
  readonly env?: Readonly<Record<string, string>>;
  /** A line that the program reads before its instructions. */
  readonly script?: string;
}

/** Runs the first line of its input. The script itself is too long for an argument. */
const bootstrap = `require('stream/consumers').text(process.stdin).then(input => {
  const end = input.indexOf('\\n');
  if (end > 0) require('vm').compileFunction(JSON.parse(input.slice(0, end)), ['require', 'instructions'])(require, input.slice(end + 1));
})`.replaceAll('\n', '');

/**
 * Lockstep's CLI is its own guardian.
 * @param file the CLI's script; undefined if the executable contains it.
 */
export function cliProgram(file: string | undefined): GuardianProgram {
  return { args: file === undefined ? [guardianArgument] : [file, guardianArgument] };
}

/** @throws InvalidError if it would fail after the holder dies, when it is too late to report. */
export async function embeddedProgram(): Promise<GuardianProgram> {
  const env = plainRuntimeEnv(process);
  const script = JSON.stringify(`${await embeddedScript()}lockstep.runGuardian(instructions);`);
  return { args: ['-e', bootstrap], env, script };
}

type Runtime = Pick<NodeJS.Process, 'versions' | 'env'> & {
  readonly getBuiltinModule?: (name: string) => unknown;
};

/**
 * Returns the environment variables with which `process.execPath` acts as a plain runtime.
 * @throws InvalidError if it might start the application again instead.
 */
export function plainRuntimeEnv(runtime: Runtime): Record<string, string> {
  const { versions, env } = runtime;
  // A new Deno process would not inherit this one's permissions.
  if (versions.deno !== undefined) throw invalid('releaseOnDeath requires Node');
  if (versions.bun !== undefined) {
    const isCompiled = /^(\/\$bunfs|B:.~BUN)/.test(Object(Reflect.get(globalThis, 'Bun')).main);
    const isOld = versions.bun.localeCompare('1.2.16', 'en', { numeric: true }) < 0;
    if (isCompiled && isOld) throw unsupported('an executable that Bun 1.2.15 or older compiled');
    return { BUN_BE_BUN: '1' };
  }
  if (Object(runtime.getBuiltinModule?.('node:sea')).isSea?.() === true)
    throw unsupported('a Node single executable');
  if ('__nexe' in runtime) throw unsupported('a nexe executable');
  if (versions.nw !== undefined) throw unsupported('NW.js');
  // The plain Node modes of pkg and Electron are untested with the real tools.
  if ('pkg' in runtime) return { PKG_EXECPATH: 'PKG_INVOKE_NODEJS' };
  if (versions.electron === undefined) return {};
  // A packaged application may have disabled this variable, unless it is already using it.
  if ('defaultApp' in runtime || env.ELECTRON_RUN_AS_NODE) return { ELECTRON_RUN_AS_NODE: '1' };
  throw unsupported('a packaged Electron application');
}

function unsupported(where: string): Error {
  return invalid(
    `releaseOnDeath does not work in ${where}, because its helper process would start the application again; remove the option and use a shorter TTL instead`,
  );
}
