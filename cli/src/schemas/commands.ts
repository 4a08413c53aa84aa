import { type Cli, withExamples } from '../shell/commands.ts';

export function addSchemaCommands({ program, context, run }: Cli): void {
  const schema = program
    .command('schema')
    .helpCommand(false)
    .summary('refuse values that do not match a JSON Schema')
    .description(
      'Manages JSON Schemas. The members refuse each write that would leave keys that do not match the schema of their prefix.',
    );
  const set = schema
    .command('set <prefix> <file>')
    .summary('set the schema of a prefix')
    .description('Sets the JSON Schema of a prefix. The keys that have the prefix must match it.')
    .addHelpText('after', setHelp)
    .action(async (prefix: string, file: string) =>
      run((await import('./schema.ts')).schemaSet(context(), prefix, file)),
    );
  withExamples(set, `${flagsSchema}\nlockstep put flags/search true`);
  const get = schema
    .command('get <prefix>')
    .summary('print the schema of a prefix')
    .description('Prints the JSON Schema of a prefix. Exits with 1 if it has none.')
    .action(async (prefix: string) =>
      run((await import('./schema.ts')).schemaGet(context(), prefix)),
    );
  withExamples(get, `${flagsSchema}\nlockstep schema get flags/`);
  const list = schema
    .command('list')
    .summary('print the prefixes that have a schema')
    .description('Prints the prefixes that have a JSON Schema.')
    .action(async () => run((await import('./schema.ts')).schemaList(context())));
  withExamples(list, 'lockstep schema list');
  const remove = schema
    .command('delete <prefix>')
    .summary('delete the schema of a prefix')
    .description('Deletes the JSON Schema of a prefix. The keys stay.')
    .action(async (prefix: string) =>
      run((await import('./schema.ts')).schemaDelete(context(), prefix)),
    );
  withExamples(remove, `${flagsSchema}\nlockstep schema delete flags/`);
}

const flagsSchema = `
echo '{"additionalProperties": {"type": "boolean"}}' > flags.schema.json
lockstep schema set flags/ flags.schema.json`;

const setHelp = `
The keys with the prefix make up the document that the schema describes: with the prefix app/, the
key app/db/port is the property port of the property db. A prefix without keys matches every schema.
A missing "/" at the end of PREFIX is added.`;
