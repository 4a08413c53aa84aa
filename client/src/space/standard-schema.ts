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

/** @throws TypeError if the schema is asynchronous; anything that its own code throws. */
export function validate<Value>(
  schema: StandardSchema<Value>,
  value: unknown,
): SchemaResult<Value> {
  const result = schema['~standard'].validate(value);
  if (!(result instanceof Promise)) return result;
  // The promise is not awaited; avoid an unhandled rejection.
  result.catch(() => {});
  // zod also returns a promise if a synchronous transform throws.
  throw new TypeError(
    'a transform threw an error, or the schema is asynchronous; use a synchronous one that reports issues',
  );
}

export function pathOf({ path = [] }: SchemaIssue): string[] {
  return path.map((part) => String(typeof part === 'object' ? part.key : part));
}

export function issueText(issue: SchemaIssue): string {
  const at = pathOf(issue).join('.');
  return at === '' ? issue.message : `${at}: ${issue.message}`;
}
