import { messageOf } from '../base/error-message.ts';

/** The Standard Schema v1 interface, implemented by zod, valibot, arktype and others. */
export interface StandardSchema<Value> {
  readonly '~standard': {
    readonly version: 1;
    readonly vendor: string;
    readonly validate: (value: unknown) => SchemaResult<Value> | Promise<SchemaResult<Value>>;
    readonly types?: { readonly input: unknown; readonly output: Value } | undefined;
  };
}

type SchemaResult<Value> =
  | { readonly value: Value; readonly issues?: undefined }
  | { readonly issues: readonly SchemaIssue[] };

export interface SchemaIssue {
  readonly message: string;
  readonly path?: readonly (PropertyKey | { readonly key: PropertyKey })[] | undefined;
}

export function isStandardSchema(value: unknown): boolean {
  return typeof (value as Partial<StandardSchema<unknown>>)?.['~standard']?.validate === 'function';
}

/**
 * A schema's result. `failure` is set if the schema's own code failed instead of reporting issues.
 */
export type Validation<Value> =
  | { readonly value: Value; readonly issues?: undefined }
  | { readonly issues: readonly SchemaIssue[]; readonly failure?: string | undefined };

const schemaFailure =
  'a transform threw an error, or the schema is asynchronous; use a synchronous one that reports issues';

/** Never throws, because a transform that fails on a bad value must not crash the service. */
export function validate<Value>(schema: StandardSchema<Value>, value: unknown): Validation<Value> {
  let message = schemaFailure;
  try {
    const result = schema['~standard'].validate(value);
    if (!(result instanceof Promise)) return result;
    // zod also returns a promise if a synchronous transform throws. Nobody awaits it, so avoid an
    // unhandled rejection.
    result.catch(() => {});
  } catch (error) {
    message = messageOf(error);
  }
  return { issues: [{ message }], failure: schemaFailure };
}
