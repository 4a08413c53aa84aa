import { depthMax } from '@lockstep/client/internal';
import { DocumentError, type DocumentValue } from '@lockstep/config/internal';
import { type Node, type ParseError, parseTree, printParseErrorCode } from 'jsonc-parser';
import { commentsNote, type ParsedDocument } from './formats.ts';

/** Parses JSON, allowing comments and trailing commas. @throws DocumentError */
export function readJson(text: string): ParsedDocument {
  const errors: ParseError[] = [];
  const value = parse(text, errors);
  const faults = errors
    .map(({ offset, error }) => ({ offset, code: printParseErrorCode(error) }))
    .filter(({ code }) => code !== 'InvalidCommentToken');
  const [fault] = faults;
  if (value !== undefined && fault === undefined) {
    return { value, notes: errors.length > 0 ? [commentsNote] : [] };
  }
  const { offset, code } = fault ?? { offset: 0, code: 'ValueExpected' };
  throw new DocumentError(`${lineAt(text, offset)}: invalid JSON: ${wordsOf(code)}`);
}

function parse(text: string, errors: ParseError[]): DocumentValue | undefined {
  try {
    const root = parseTree(text, errors, { disallowComments: true, allowTrailingComma: true });
    return root && valueAt(root, text, 0);
  } catch (error) {
    if (error instanceof RangeError)
      throw new DocumentError(`it is nested more than ${depthMax} levels deep`);
    throw error;
  }
}

function valueAt(node: Node, text: string, depth: number): DocumentValue {
  const { type, children = [], offset, length } = node;
  if (depth > depthMax) throw new RangeError();
  if (type === 'array') return children.map((item) => valueAt(item, text, depth + 1));
  // Re-encode strings to remove unnecessary escapes.
  if (type === 'string') return JSON.stringify(node.value);
  if (type !== 'object') return text.slice(offset, offset + length);
  const members = new Map<string, DocumentValue>();
  for (const { children: [name, value] = [], offset: at } of children) {
    if (name === undefined || value === undefined) continue;
    if (members.has(name.value)) {
      throw new DocumentError(`${lineAt(text, at)}: duplicate key ${JSON.stringify(name.value)}`);
    }
    members.set(name.value, valueAt(value, text, depth + 1));
  }
  return members;
}

function lineAt(text: string, offset: number): string {
  return `line ${text.slice(0, offset).split('\n').length}`;
}

/** Turns "CommaExpected" into "comma expected". */
function wordsOf(code: string): string {
  return code.replace(/(?!^)[A-Z]/g, (letter) => ` ${letter}`).toLowerCase();
}
