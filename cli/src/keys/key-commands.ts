import type { PutReply } from '@lockstep/client';
import { type Context, defineCommand, UsageError, warn, withClient } from '../framework/index.ts';
import { del } from './del.ts';
import { putLines } from './format-replies.ts';
import { get } from './get.ts';
import { checkedPutOptions, putOptions } from './key-options.ts';
import { watch } from './watch.ts';

export const keyCommands = [
  defineCommand({
    usage: 'put <key> [value]',
    summary: 'write a key',
    place: 'first',
    description:
      'Writes a key. If VALUE is omitted, the value is read from standard input, which must not ' +
      "be empty. To store an empty value, pass '' as VALUE.",
    options: putOptions,
    examples: `
# write a key and read it back
lockstep put hello world
lockstep get hello
# store the output of another program
date | lockstep put config/date
# attach a key to a lease, so that it is deleted when the lease expires
lockstep lease grant 600 --id 1
lockstep put workers/a busy --lease 1`,
    async run(context, { key, value, ...options }) {
      const { ignoreValue, ...rest } = checkedPutOptions(options, value !== undefined);
      const bytes = ignoreValue ? undefined : (value ?? (await readValue(context)));
      const reply: PutReply = await withClient(context, (client) =>
        bytes === undefined
          ? client.put(key, undefined, { ...rest, ignoreValue: true })
          : client.put(key, bytes, rest),
      );
      return { json: reply, text: putLines(reply) };
    },
  }),
  get,
  del,
  defineCommand({
    usage: 'txn',
    summary: 'run several operations in one transaction',
    description:
      'Atomically checks conditions and runs put, get and del operations based on the result.',
    options: {
      '-i, --interactive': 'prompt for each section of the input',
      '--yes': 'allow a script to delete a range or the whole store',
    },
    help: `
Standard input has three sections, each terminated by an empty line: conditions, requests to run if
all conditions are true, and requests to run otherwise. For example:

  mod("key1") > "0"

  put key1 "overwrote key1"
  get key1

  put key1 "created key1"

Conditions compare version, create, mod, value or lease using =, !=, < or >. Arguments can be
double-quoted with Go escapes (\\n, \\x00), or single-quoted without escapes.`,
    examples: `
# create a key, or read it if it exists
printf '%s\\n' 'create("owner") = "0"' '' 'put owner me' '' 'get owner' '' | lockstep txn`,
    async run(context, { interactive = false, yes = false }) {
      const { runTransaction } = await import('./txn.ts');
      return runTransaction(context, { interactive, yes });
    },
  }),
  watch,
];

/**
 * The most that `put` reads from standard input, which is the highest allowed
 * `--max-request-bytes`. The member enforces any lower limit.
 */
const inputBytesMax = 10 * 1024 * 1024;

async function readValue({ io }: Context): Promise<Uint8Array> {
  if (io.stdin.isTTY === true)
    warn(io, 'reading the value from the terminal; press Ctrl-D to finish');
  const chunks: Uint8Array[] = [];
  let size = 0;
  for await (const chunk of io.stdin) {
    const bytes = Buffer.from(chunk);
    chunks.push(bytes);
    size += bytes.length;
    if (size > inputBytesMax) {
      throw new UsageError('the value is too large: members accept at most 10 MiB');
    }
  }
  // Empty input usually comes from an unset variable, or from a failed command in a pipeline.
  if (size === 0) {
    throw new UsageError(
      "nothing was written: no value was given and standard input is empty; to store an empty value, run: lockstep put KEY ''",
    );
  }
  return Buffer.concat(chunks);
}
