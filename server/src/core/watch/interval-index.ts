import type { KeyRange } from '../model.ts';

interface Node<Value> {
  readonly start: string;
  /** Exclusive; undefined if the range has no end. */
  readonly end: string | undefined;
  readonly values: Set<Value>;
  /** The highest end in the subtree; undefined if a range has no end. */
  highest: string | undefined;
  left: Node<Value> | undefined;
  right: Node<Value> | undefined;
  height: number;
}

/**
 * Finds the ranges that contain a key. An interval tree (AVL), sorted by start and end, in which
 * each node has the highest end of its subtree. It must be balanced, because clients choose the
 * ranges.
 */
export class IntervalIndex<Value> {
  #root: Node<Value> | undefined;

  get depth(): number {
    return heightOf(this.#root);
  }

  add(range: KeyRange, value: Value): void {
    this.#root = insert(this.#root, range.key, endOf(range), value);
  }

  remove(range: KeyRange, value: Value): void {
    this.#root = remove(this.#root, range.key, endOf(range), value);
  }

  /** Calls `visit` for every value whose range contains `key`, once per matching range. */
  visit(key: string, visit: (value: Value) => void): void {
    find(this.#root, key, visit);
  }

  /** Returns whether any range contains `key`. */
  has(key: string): boolean {
    for (let node = this.#root; node !== undefined;) {
      if (node.start <= key && (node.end === undefined || key < node.end)) return true;
      // If a range on the left ends after the key but starts after it, so do all on the right.
      const { left } = node;
      const mayBeLeft = left !== undefined && (left.highest === undefined || key < left.highest);
      node = mayBeLeft ? left : node.right;
    }
    return false;
  }
}

/** Returns the exclusive end. A single key is a range up to the next possible key. */
function endOf({ key, rangeEnd }: KeyRange): string | undefined {
  if (rangeEnd === '') return `${key}\0`;
  return rangeEnd === '\0' ? undefined : rangeEnd;
}

function find<Value>(
  node: Node<Value> | undefined,
  key: string,
  visit: (value: Value) => void,
): void {
  if (node === undefined || (node.highest !== undefined && node.highest <= key)) return;
  find(node.left, key, visit);
  if (node.start > key) return;
  if (node.end === undefined || key < node.end) for (const value of node.values) visit(value);
  find(node.right, key, visit);
}

function compareEnds(left: string | undefined, right: string | undefined): number {
  if (left === right) return 0;
  if (left === undefined) return 1;
  if (right === undefined) return -1;
  return left < right ? -1 : 1;
}

function compare<Value>(node: Node<Value>, start: string, end: string | undefined): number {
  if (start !== node.start) return start < node.start ? -1 : 1;
  return compareEnds(end, node.end);
}

function update<Value>(node: Node<Value>): Node<Value> {
  let { end } = node;
  for (const child of [node.left, node.right]) {
    if (child !== undefined && compareEnds(child.highest, end) > 0) end = child.highest;
  }
  node.highest = end;
  node.height = 1 + Math.max(heightOf(node.left), heightOf(node.right));
  return node;
}

function heightOf(node: { readonly height: number } | undefined): number {
  return node?.height ?? 0;
}

function insert<Value>(
  node: Node<Value> | undefined,
  start: string,
  end: string | undefined,
  value: Value,
): Node<Value> {
  if (node === undefined) {
    const values = new Set([value]);
    return { start, end, values, highest: end, left: undefined, right: undefined, height: 1 };
  }
  const order = compare(node, start, end);
  if (order === 0) {
    node.values.add(value);
    return node;
  }
  if (order < 0) node.left = insert(node.left, start, end, value);
  else node.right = insert(node.right, start, end, value);
  return rebalance(node);
}

function remove<Value>(
  node: Node<Value> | undefined,
  start: string,
  end: string | undefined,
  value: Value,
): Node<Value> | undefined {
  if (node === undefined) return undefined;
  const order = compare(node, start, end);
  if (order < 0) node.left = remove(node.left, start, end, value);
  else if (order > 0) node.right = remove(node.right, start, end, value);
  else {
    node.values.delete(value);
    if (node.values.size === 0) return joined(node.left, node.right);
  }
  return rebalance(node);
}

/** Joins two subtrees of similar height; all keys of `left` are lower. */
function joined<Value>(
  left: Node<Value> | undefined,
  right: Node<Value> | undefined,
): Node<Value> | undefined {
  if (right === undefined) return left;
  const [first, rest] = withoutFirst(right);
  first.left = left;
  first.right = rest;
  return rebalance(first);
}

function withoutFirst<Value>(node: Node<Value>): [Node<Value>, Node<Value> | undefined] {
  if (node.left === undefined) return [node, node.right];
  const [first, rest] = withoutFirst(node.left);
  node.left = rest;
  return [first, rebalance(node)];
}

/** Rebalances `node`, whose subtrees may differ in height by two. */
function rebalance<Value>(node: Node<Value>): Node<Value> {
  const { left, right } = node;
  const difference = heightOf(left) - heightOf(right);
  if (left !== undefined && difference > 1) {
    const { left: outer, right: inner } = left;
    if (inner === undefined || heightOf(outer) >= heightOf(inner)) return rotateRight(node, left);
    return rotateRight(node, rotateLeft(left, inner));
  }
  if (right !== undefined && difference < -1) {
    const { left: inner, right: outer } = right;
    if (inner === undefined || heightOf(outer) >= heightOf(inner)) return rotateLeft(node, right);
    return rotateLeft(node, rotateRight(right, inner));
  }
  return update(node);
}

function rotateRight<Value>(node: Node<Value>, left: Node<Value>): Node<Value> {
  node.left = left.right;
  left.right = update(node);
  return update(left);
}

function rotateLeft<Value>(node: Node<Value>, right: Node<Value>): Node<Value> {
  node.right = right.left;
  right.left = update(node);
  return update(right);
}
