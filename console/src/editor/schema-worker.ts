/**
 * Validates a value with the same code as the members. It runs in a worker because the page isn't
 * allowed to compile code, and a pattern can be slow.
 */
import { messageOf } from '@lockstep/client/internal';
import { arrayFromBytes, type ByteString, textFromBytes } from '@lockstep/client/internal/protocol';
import { Schema } from '@lockstep/editing/schema';
import type { SchemaRequest, SchemaResponse, SchemaScope } from './schema-check.ts';

const compiled = new Map<ByteString, Schema>();

/** Returns the problems of the key, and those that its new value causes elsewhere. */
function problemsIn(scope: SchemaScope, { key, value }: SchemaRequest): string[] {
  const prefix = textFromBytes(scope.folder) ?? '';
  const schema = compiled.get(scope.schema) ?? new Schema(arrayFromBytes(scope.schema), prefix);
  compiled.set(scope.schema, schema);
  const earlier = new Set(schema.problems(prefix, scope.values).map(({ sentence }) => sentence));
  return schema
    .problems(prefix, new Map(scope.values).set(key, value))
    .filter(({ subject, sentence }) => subject === textFromBytes(key) || !earlier.has(sentence))
    .map(({ sentence }) => sentence);
}

addEventListener('message', ({ data: question }: MessageEvent<SchemaRequest>) => {
  let problems: string[];
  try {
    problems = question.scopes.flatMap((scope) => problemsIn(scope, question));
  } catch (error) {
    problems = [messageOf(error)];
  }
  postMessage({ id: question.id, problems } satisfies SchemaResponse);
});
