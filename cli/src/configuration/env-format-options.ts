import { repeated, UsageError } from '../framework/index.ts';

/** The options of `export` and `files` for an env file. */
export const envOptions = {
  '--upcase': 'with --format env, write the key db/host as DB_HOST',
  '--permit-variable <name>': {
    help: 'with --format env, allow a variable that can be used to run code, such as NODE_OPTIONS; repeatable',
    collect: repeated,
  },
} as const;

export interface EnvChoices {
  readonly upcase: boolean;
  readonly permitted: readonly string[];
}

/** Validates --upcase and --permit-variable. @throws UsageError if used without `--format env`. */
export function envChoices(
  format: string | undefined,
  given: {
    readonly upcase?: boolean | undefined;
    readonly permitVariable?: readonly string[] | undefined;
  },
): EnvChoices {
  const { upcase = false, permitVariable: permitted = [] } = given;
  if (format !== 'env' && (upcase || permitted.length > 0))
    throw new UsageError(`${upcase ? '--upcase' : '--permit-variable'} requires --format env`);
  const wrong = permitted.find((name) => !/^[A-Za-z_]\w*$/.test(name));
  if (wrong !== undefined)
    throw new UsageError(
      `--permit-variable is "${wrong}"; it must be a single variable name, such as NODE_OPTIONS`,
    );
  return { upcase, permitted };
}
