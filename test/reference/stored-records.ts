/** Shows a stored record, whose type follows from the checks of its fields, as a plain interface. */
import type { Node } from 'typescript/unstable/ast';

/** The types by which records are declared. Readers need not know them. */
export const fieldTypes: readonly string[] = ['Field', 'RecordOf'];

/** Returns the constant `order` for `interface Order extends RecordOf<typeof order> {}`. */
export function fieldsOf(node: Node): Node | undefined {
  const [, name] =
    /^export interface \w+ extends RecordOf<typeof (\w+)>/.exec(node.getText()) ?? [];
  if (name === undefined) return undefined;
  const constant = new RegExp(`^(export )?declare const ${name}:`);
  return node.getSourceFile().statements.find((statement) => constant.test(statement.getText()));
}

export function asInterface(node: Node, fields: Node): string {
  const [head] = node.getText().split(' extends ');
  let body = fields.getText().replace(/^[^{]*|;$/g, '');
  const wrapped = new RegExp(
    `\\b(?:${fieldTypes.join('|')})<((?:[^<>]|<(?:[^<>]|<[^<>]*>)*>)*)>`,
    'g',
  );
  while (body.search(wrapped) >= 0) body = body.replace(wrapped, '$1');
  // An optional field ends with "undefined" on its first line, or on the last line of its type.
  const optional = /^( +)(\w+)(?=: (?:.*|.*\{\n(?:\1 .*\n)*\1\}.*) \| undefined;$)/gm;
  return `${head} ${body.replace(optional, '$1$2?').replace(/^( +)(?=\w+\??: )/gm, '$1readonly ')}`;
}
