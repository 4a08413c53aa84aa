import type {
  Compare,
  DeleteOutcome,
  Operations,
  PutOutcome,
  RangeOutcome,
  TxnOutcome,
} from '@lockstep/client';
import {
  type Answer,
  type Context,
  lines,
  print,
  UsageError,
  withClient,
} from '../framework/index.ts';
import {
  deleteLines,
  getLines,
  keptEntryNotes,
  putLines,
  truncationNotes,
} from './format-replies.ts';
import { parseCompare, parseStep, type TxnStep } from './txn-parser.ts';

/** Reads a transaction from standard input, and sends it. */
export async function runTransaction(
  context: Context,
  { interactive, yes }: { readonly interactive: boolean; readonly yes: boolean },
): Promise<Answer> {
  const input = new SectionReader(context, interactive);
  const parseRequest = yes || context.io.stdin.isTTY === true ? parseStep : parseUnconfirmedStep;
  const compare: Compare[] = await input.section('compares', parseCompare);
  const success: TxnStep[] = await input.section('success requests (get, put, del)', parseRequest);
  const failure: TxnStep[] = await input.section('failure requests (get, put, del)', parseRequest);
  return withClient(context, async (client) => {
    const reply = await client.txn({
      compare,
      success: operationsOf(success),
      failure: operationsOf(failure),
    });
    const steps = reply.succeeded ? success : failure;
    const results = steps.map(({ name }, at) => ({ [name]: reply.results[at] }));
    return {
      json: { ...reply, results },
      notes: [truncationNotes, keptEntryNotes].flatMap((of) => of(reply.results as object[])),
      text: () =>
        Buffer.concat([
          lines([reply.succeeded ? 'SUCCESS' : 'FAILURE']),
          ...steps.flatMap((step, at) => [lines(['']), resultOf(step, reply, at)]),
        ]),
    };
  });
}

function parseUnconfirmedStep(line: string): TxnStep {
  const step = parseStep(line);
  if (step.name !== 'deleteRange' || step.risky === undefined) return step;
  throw new UsageError(
    `this would delete ${step.risky}; if that is what you want, add --yes to the txn command`,
  );
}

function operationsOf(steps: readonly TxnStep[]): Operations {
  return steps.map(({ operation }) => operation);
}

function resultOf(
  step: TxnStep,
  { results }: TxnOutcome<Operations, Operations>,
  at: number,
): Uint8Array {
  // Results are in the order of the operations.
  const result: unknown = results[at];
  if (step.name === 'put') return putLines(result as PutOutcome);
  if (step.name === 'deleteRange') return deleteLines(result as DeleteOutcome);
  return getLines(result as RangeOutcome, step.options);
}

/** Reads the sections of a transaction, each terminated by an empty line. */
class SectionReader {
  readonly #context: Context;
  readonly #prompts: boolean;
  readonly #lines: AsyncGenerator<string, void, undefined>;
  #count = 0;

  constructor(context: Context, prompts: boolean) {
    this.#context = context;
    this.#prompts = prompts;
    this.#lines = textLines(context.io.stdin);
  }

  async section<Row>(name: string, parse: (line: string) => Row): Promise<Row[]> {
    if (this.#prompts) await print(this.#context.io, `${name}:\n`);
    const rows: Row[] = [];
    for (;;) {
      this.#count++;
      const next = await this.#lines.next();
      if (next.done === true) {
        throw new UsageError(
          `unexpected end of input in the ${name}: terminate each of the three sections (compares, success requests, failure requests) with an empty line`,
        );
      }
      const line = next.value.trim();
      if (line === '') return rows;
      try {
        rows.push(parse(line));
      } catch (error) {
        if (!(error instanceof UsageError)) throw error;
        throw new UsageError(`line ${this.#count}: ${error.message}`);
      }
    }
  }
}

async function* textLines(
  stdin: AsyncIterable<Uint8Array | string>,
): AsyncGenerator<string, void, undefined> {
  const decoder = new TextDecoder('utf-8', { fatal: true });
  let rest = '';
  for await (const chunk of stdin) {
    rest += decodeOrThrow(() => decoder.decode(Buffer.from(chunk), { stream: true }));
    const whole = rest.split('\n');
    rest = whole.pop() ?? '';
    yield* whole;
  }
  rest += decodeOrThrow(() => decoder.decode());
  if (rest !== '') yield rest;
}

function decodeOrThrow(decode: () => string): string {
  try {
    return decode();
  } catch {
    throw new UsageError(
      'the input is not valid UTF-8; write other bytes as escapes in double quotes, for example "\\xff"',
    );
  }
}
