/**
 * Validates a value with the same code as the members. It runs in a worker because the page isn't
 * allowed to compile code, and a pattern can be slow.
 */
import { messageOf } from '@lockstep/client/internal';
import { arrayFromBytes, type ByteString, textFromBytes } from '@lockstep/client/internal/protocol';
import { isInScope } from '@lockstep/editing';
import { type Problem, Schema } from '@lockstep/editing/schema';
import type { SchemaRequest, SchemaResponse, SchemaScope } from './schema-check.ts';

const compiled = new Map<ByteString, Schema>();

function schemaOf(scope: SchemaScope): { prefix: string; schema: Schema } {
  const prefix = textFromBytes(scope.folder) ?? '';
  const schema = compiled.get(scope.schema) ?? new Schema(arrayFromBytes(scope.schema), prefix);
  compiled.set(scope.schema, schema);
  return { prefix, schema };
}

/** Returns the problems of the written keys, and those that the writes cause elsewhere. */
function problemsIn(scope: SchemaScope, question: SchemaRequest): Problem[] {
  const { prefix, schema } = schemaOf(scope);
  const isImport = 'imported' in question;
  const after = new Map(scope.values);
  const written = new Set<string | undefined>();
  for (const [key, value] of isImport
    ? question.imported
    : [[question.key, question.value] as const]) {
    if (value === undefined) after.delete(key);
    else if (isInScope(scope.folder, key)) {
      after.set(key, value);
      written.add(textFromBytes(key));
    }
  }
  const earlier = new Set(schema.problems(prefix, scope.values).map(({ sentence }) => sentence));
  return schema
    .problems(prefix, after, 'exported', isImport ? scope.values : undefined)
    .filter(
      ({ subject, sentence, isOmission }) =>
        isOmission || written.has(subject) || !earlier.has(sentence),
    );
}

function answer(question: SchemaRequest): Omit<SchemaResponse, 'id'> {
  const found = question.scopes.flatMap((scope) => problemsIn(scope, question));
  return {
    problems: found.map(({ sentence }) => sentence),
    omissions: found.flatMap(({ sentence, isOmission }) => (isOmission ? sentence : [])),
  };
}

addEventListener('message', ({ data: question }: MessageEvent<SchemaRequest>) => {
  const { id } = question;
  try {
    postMessage({ id, ...answer(question) } satisfies SchemaResponse);
  } catch (error) {
    const problems = [messageOf(error)];
    postMessage({ id, problems, omissions: [] } satisfies SchemaResponse);
  }
});
