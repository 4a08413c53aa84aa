/**
 * Validates a value with the same code as the members. It runs in a worker because the page isn't
 * allowed to compile code, and a pattern can be slow.
 */
import { messageOf } from '@lockstep/client/internal';
import { arrayFromBytes, type ByteString, textFromBytes } from '@lockstep/client/internal/protocol';
import { isInScope } from '@lockstep/editing';
import { Schema } from '@lockstep/editing/schema';
import type { SchemaRequest, SchemaResponse, SchemaScope } from './schema-check.ts';

const compiled = new Map<ByteString, Schema>();

function schemaOf(scope: SchemaScope): { prefix: string; schema: Schema } {
  const prefix = textFromBytes(scope.folder) ?? '';
  const schema = compiled.get(scope.schema) ?? new Schema(arrayFromBytes(scope.schema), prefix);
  compiled.set(scope.schema, schema);
  return { prefix, schema };
}

/** Returns the problems of the key, and those that its new value causes elsewhere. */
function problemsIn(scope: SchemaScope, key: ByteString, value: ByteString): string[] {
  const { prefix, schema } = schemaOf(scope);
  const earlier = new Set(schema.problems(prefix, scope.values).map(({ sentence }) => sentence));
  return schema
    .problems(prefix, new Map(scope.values).set(key, value))
    .filter(({ subject, sentence }) => subject === textFromBytes(key) || !earlier.has(sentence))
    .map(({ sentence }) => sentence);
}

/** Returns the required maps that an import would empty by omitting them. */
function omissionsIn(
  scope: SchemaScope,
  imported: ReadonlyMap<ByteString, ByteString | undefined>,
): string[] {
  const { prefix, schema } = schemaOf(scope);
  const after = new Map(scope.values);
  for (const [key, value] of imported) {
    if (value === undefined) after.delete(key);
    else if (isInScope(scope.folder, key)) after.set(key, value);
  }
  return schema
    .problems(prefix, after, 'exported', scope.values)
    .flatMap(({ sentence, isOmission }) => (isOmission ? sentence : []));
}

addEventListener('message', ({ data: question }: MessageEvent<SchemaRequest>) => {
  let problems: string[];
  try {
    problems = question.scopes.flatMap((scope) =>
      'imported' in question
        ? omissionsIn(scope, question.imported)
        : problemsIn(scope, question.key, question.value),
    );
  } catch (error) {
    problems = [messageOf(error)];
  }
  postMessage({ id: question.id, problems } satisfies SchemaResponse);
});
