import assert from 'node:assert/strict';
import { test } from 'node:test';
import { SchemaValidator } from './schema-validator.ts';
import { checkJob } from './validate-folder.ts';

test('a folder whose stored schema describes divided names stays writable and checked', async () => {
  const db = { properties: { port: { type: 'integer' } } };
  const write = (port: string, isNewSchema: boolean) =>
    checkJob(new SchemaValidator(), {
      prefix: 'a/',
      schema: JSON.stringify({ properties: { db }, additionalProperties: false }),
      isNewSchema,
      values: new Map([
        ['a/.lockstep-document', '{"indent":"","shape":{"db/port":0}}'],
        ['a/db/port', '1'],
      ]),
      written: new Map([['a/db/port', port]]),
    });
  assert.match((await write('2', false)).join(), /only if names containing "\/" are split/);
  await assert.rejects(write('many', false), /port must be integer/);
  await assert.rejects(write('2', true), /is not allowed.*are split/);
});

test('a misspelled map is named only to a user who may read it', async () => {
  const blocked = { additionalProperties: { type: 'boolean' } };
  const job = {
    prefix: 'a/',
    schema: JSON.stringify({ properties: { blocked }, required: ['blocked'] }),
    isNewSchema: false,
    values: new Map([
      ['a/blocked/one', 'true'],
      ['a/blokced/two', 'true'],
    ]),
    written: new Map([['a/blocked/one', undefined]]),
  };
  const validator = new SchemaValidator();
  await assert.rejects(checkJob(validator, job), /a\/blocked is missing; a\/blokced\/ looks like/);
  await assert.rejects(
    checkJob(validator, job, (subject) => subject.startsWith('a/blocked')),
    { message: 'schema validation failed for a/: a/blocked is missing' },
  );
});
