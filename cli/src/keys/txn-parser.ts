import {
  type Compare,
  type CompareOperator,
  compare,
  type DeleteOutcome,
  type Operation,
  op,
  type PutOutcome,
  type RangeOutcome,
} from '@lockstep/client';
import { arrayFromBytes, type ByteString } from '@lockstep/client/internal/protocol';
import { Command, CommanderError } from 'commander';
import { addOptions, UsageError } from '../framework/index.ts';
import { parseLeaseId } from '../leases/lease-id.ts';
import {
  checkedPutOptions,
  type DelOptions,
  delOptions,
  type GetOptions,
  getOptions,
  type PutOptions,
  putOptions,
  rangeOptions,
} from './key-options.ts';
import { parseSelector, riskyDeletionOf, type SelectionOptions } from './key-selector.ts';
import { displayText, parseGoString, skipBlanks, tokenize } from './txn-tokenizer.ts';

/** An operation, with the options that determine how its result is printed. */
export type TxnStep =
  | { readonly name: 'put'; readonly operation: Operation<PutOutcome> }
  | {
      readonly name: 'deleteRange';
      readonly operation: Operation<DeleteOutcome>;
      /** Describes the deleted keys, if deleting them needs confirmation. */
      readonly risky: string | undefined;
    }
  | {
      readonly name: 'range';
      readonly operation: Operation<RangeOutcome>;
      readonly options: GetOptions;
    };

const targetNames = [
  ['version', 'ver'],
  ['create', 'c'],
  ['mod', 'm'],
  ['value', 'val'],
  ['lease', 'lease'],
] as const;
const conditionPattern = /^(\w+)\s*\(\s*(?=")/;
const operators: readonly string[] = ['=', '!=', '<', '>'] satisfies CompareOperator[];
const example = 'for example: mod("key1") > "0"';

/**
 * Parses a condition in the syntax of etcdctl, for example `mod("key1") > "0"`.
 * @throws UsageError
 */
export function parseCompare(line: string): Compare {
  const head = conditionPattern.exec(line);
  if (head === null) throw new UsageError(`${line} is not a comparison; ${example}`);
  const name = head[1] ?? '';
  const target = targetNames.find((names) => names.some((known) => known === name))?.[0];
  if (target === undefined) {
    throw new UsageError(
      `unknown target "${name}"; valid targets are ${targetNames.map(([long]) => long).join(', ')}`,
    );
  }
  const key = parseGoString(line, head[0].length);
  let at = skipBlanks(line, key.end);
  if (line[at] !== ')') throw new UsageError(`missing ")" after the key; ${example}`);
  at = skipBlanks(line, at + 1);
  const operator = /^[^\s"\w]*/.exec(line.slice(at))?.[0] ?? '';
  if (!isOperator(operator)) {
    const fault = operator === '' ? 'missing operator' : `unknown operator "${operator}"`;
    throw new UsageError(`${fault}; valid operators are ${operators.join(' ')}`);
  }
  at = skipBlanks(line, at + operator.length);
  if (line[at] !== '"')
    throw new UsageError(`the comparison value must be in double quotes; ${example}`);
  const operand = parseGoString(line, at);
  if (skipBlanks(line, operand.end) < line.length) {
    throw new UsageError(
      `unexpected "${line.slice(operand.end).trim()}" after the condition; ${example}`,
    );
  }
  return comparison(target, arrayFromBytes(key.bytes), operator, operand.bytes);
}

function isOperator(text: string): text is CompareOperator {
  return operators.includes(text);
}

function comparison(
  target: (typeof targetNames)[number][0],
  key: Uint8Array,
  operator: CompareOperator,
  operand: ByteString,
): Compare {
  switch (target) {
    case 'version':
      return compare.version(key, operator, parseNumber(operand, target));
    case 'create':
      return compare.createRevision(key, operator, parseNumber(operand, target));
    case 'mod':
      return compare.modRevision(key, operator, parseNumber(operand, target));
    case 'value':
      return compare.value(key, operator, arrayFromBytes(operand));
    case 'lease':
      return compare.lease(key, operator, parseLeaseId(displayText(operand), 'the lease'));
  }
}

function parseNumber(operand: ByteString, target: string): number {
  if (/^\d+$/.test(operand)) return Math.min(Number(operand), Number.MAX_SAFE_INTEGER);
  throw new UsageError(
    `"${displayText(operand)}" is not a valid ${target}: it must be a whole number, 0 or more`,
  );
}

/** Parses `put`, `get` or `del` with its options. @throws UsageError */
export function parseStep(line: string): TxnStep {
  const [name = '', ...args] = tokenize(line);
  let step: TxnStep | undefined;
  const command = new Command('').exitOverride().configureOutput({ outputError: () => {} });
  command.helpOption(false).helpCommand(false);
  addOptions(command.command('put <key> [value]'), putOptions).action(
    (key: ByteString, value: ByteString | undefined, options: PutOptions) => {
      step = { name: 'put', operation: put(key, value, options) };
    },
  );
  addOptions(command.command('get <key> [range_end]'), getOptions).action(
    (key: ByteString, end: ByteString | undefined, options: GetOptions) => {
      const operation = op.range(selectionOf(key, end, options), rangeOptions(options));
      step = { name: 'range', operation, options };
    },
  );
  addOptions(command.command('del <key> [range_end]'), delOptions).action(
    (key: ByteString, end: ByteString | undefined, options: DelOptions) => {
      const selector = selectionOf(key, end, options);
      const operation = op.delete(selector, { prevKv: options.prevKv });
      step = { name: 'deleteRange', operation, risky: riskyDeletionOf(selector) };
    },
  );
  for (const one of command.commands) one.helpOption(false).exitOverride();
  if (!command.commands.some((one) => one.name() === name)) {
    throw new UsageError(
      `unknown operation "${displayText(name as ByteString)}"; valid operations are put, get, del`,
    );
  }
  try {
    command.parse([name, ...args], { from: 'user' });
  } catch (error) {
    if (!(error instanceof CommanderError)) throw error;
    throw new UsageError(error.message.replace(/^error: /, ''));
  }
  if (step === undefined) throw new UsageError(`${line} is not an operation`);
  return step;
}

function put(
  key: ByteString,
  value: ByteString | undefined,
  given: PutOptions,
): Operation<PutOutcome> {
  const options = checkedPutOptions(given, value !== undefined);
  const { ignoreValue, ...rest } = options;
  if (ignoreValue) return op.put(arrayFromBytes(key), undefined, { ...rest, ignoreValue });
  if (value === undefined) {
    throw new UsageError('put requires a value, or --ignore-value');
  }
  return op.put(arrayFromBytes(key), arrayFromBytes(value), rest);
}

function selectionOf(
  key: ByteString,
  end: ByteString | undefined,
  options: SelectionOptions,
): ReturnType<typeof parseSelector> {
  const rangeEnd = end === undefined ? undefined : arrayFromBytes(end);
  return parseSelector(arrayFromBytes(key), rangeEnd, options);
}
