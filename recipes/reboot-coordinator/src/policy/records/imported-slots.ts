import { isObject } from '@lockstep/client/internal/base';
import { PolicyError } from '../policy-error.ts';
import { groupPattern } from './keys.ts';

const otherCoordinators = ['locksmith', 'airlock'] as const;
export type OtherCoordinator = (typeof otherCoordinators)[number];

export interface GroupElsewhere {
  /** The group's name in the other coordinator; empty for locksmith's default group. */
  readonly source: string;
  /** The group's name in this fleet. */
  readonly group: string;
  /** The number of slots, as stored; 0 or less means that the group is paused. */
  readonly max: number;
  readonly holders: readonly string[];
}

export interface SlotsElsewhereOptions {
  /** The group of a file that contains a single semaphore. */
  readonly group?: string | undefined;
  /** Renames groups: from the name in the other coordinator to the name in this fleet. */
  readonly names?: ReadonlyMap<string, string> | undefined;
}

interface KeyAndValue {
  readonly key: string;
  readonly value: unknown;
}

/** The etcd keys of the semaphores, and the field that has the number of slots. */
const layouts: Readonly<
  Record<OtherCoordinator, { readonly key: RegExp; readonly max: string; readonly place: string }>
> = {
  locksmith: {
    key: /^\/?coreos\.com\/updateengine\/rebootlock\/(?:groups\/([^/]*)\/)?semaphore$/,
    max: 'max',
    place: 'coreos.com/updateengine/rebootlock/',
  },
  airlock: {
    key: /^\/?com\.coreos\.airlock\/groups\/([^/]+)\/v1\/semaphore$/,
    max: 'total_slots',
    place: 'com.coreos.airlock/groups/',
  },
};

const holderCharactersMax = 256;

/**
 * Reads the semaphores that locksmith or airlock store in etcd. `text` is one semaphore, or a dump
 * in one of these forms: an object of keys and values, the nodes of the etcd v2 API, or the output
 * of `etcdctl get --prefix -w json`.
 *
 * @throws PolicyError with the key that is invalid.
 */
export function readSlotsElsewhere(
  from: OtherCoordinator,
  text: string,
  { group, names = new Map() }: SlotsElsewhereOptions = {},
): readonly GroupElsewhere[] {
  const value = parseJson(text, 'the file');
  const isOne = isObject(value) && 'holders' in value;
  if (isOne) {
    if (group === undefined) {
      throw new PolicyError(
        'the file contains a single semaphore; specify its group with --group NAME',
      );
    }
    return [checkedGroup(from, { source: group, value, where: 'the file' }, names)];
  }
  if (group !== undefined) {
    throw new PolicyError(
      "--group only applies to a file with a single semaphore; this file's keys already include the group names",
    );
  }
  const found = keysOf(value);
  const groups = found.flatMap(({ key, value }) => {
    const match = layouts[from].key.exec(key);
    if (match === null) return [];
    const source = queryUnescape(match[1] ?? '');
    return [checkedGroup(from, { source, value, where: key }, names)];
  });
  if (groups.length === 0) {
    const other = found.length === 1 ? '1 other key' : `${found.length} other keys`;
    throw new PolicyError(
      `the file contains no ${from} semaphore keys (${layouts[from].place}...), only ${found.length === 0 ? 'an empty list of keys' : other}`,
    );
  }
  requireOneSlotEach(groups);
  return groups;
}

interface RawSemaphore {
  readonly source: string;
  readonly value: unknown;
  readonly where: string;
}

function checkedGroup(
  from: OtherCoordinator,
  { source, value, where }: RawSemaphore,
  names: ReadonlyMap<string, string>,
): GroupElsewhere {
  const group = names.get(source) ?? source;
  if (!groupPattern.test(group)) {
    const what = source === '' ? 'the unnamed group' : `group ${quote(source)}`;
    throw new PolicyError(
      `${what} needs a name of 1 to 64 letters, digits, ".", "_" and "-"; rename it with --group-map ${source}=NAME`,
    );
  }
  const semaphore = typeof value === 'string' ? parseJson(value, where) : value;
  if (!isObject(semaphore)) throw new PolicyError(`${where} is not a JSON object`);
  const field = layouts[from].max;
  const max = semaphore[field];
  if (!Number.isSafeInteger(max)) {
    throw new PolicyError(`${where}: ${quote(field)} must be a whole number, not ${quote(max)}`);
  }
  return { source, group, max: Number(max), holders: holdersIn(semaphore.holders, where) };
}

function holdersIn(value: unknown, where: string): readonly string[] {
  if (value === null || value === undefined) return [];
  if (!Array.isArray(value)) {
    throw new PolicyError(`${where}: holders must be a list, not ${quote(value)}`);
  }
  const ids = value.map((id: unknown) => {
    if (typeof id === 'string' && id.trim() !== '' && id.length <= holderCharactersMax) return id;
    throw new PolicyError(
      `${where}: each holder must be an ID of 1 to ${holderCharactersMax} characters, not ${quote(id)}`,
    );
  });
  const twice = ids.find((id, at) => ids.indexOf(id) !== at);
  if (twice === undefined) return ids;
  throw new PolicyError(`${where} lists holder ${quote(twice)} twice`);
}

/**
 * @throws PolicyError when two groups get the same name, or a host holds two slots: a host has only
 * one record.
 */
function requireOneSlotEach(groups: readonly GroupElsewhere[]): void {
  const seen = new Map<string, string>();
  const named = new Map<string, string>();
  for (const { group, source, holders } of groups) {
    const other = named.get(group);
    if (other !== undefined) {
      throw new PolicyError(
        `both ${quote(other)} and ${quote(source)} map to group ${group}; rename one with --group-map`,
      );
    }
    named.set(group, source);
    for (const id of holders) {
      const before = seen.get(id);
      if (before !== undefined) {
        throw new PolicyError(
          `${quote(id)} holds slots in both ${before} and ${group}; release one of them first`,
        );
      }
      seen.set(id, group);
    }
  }
}

function keysOf(value: unknown): KeyAndValue[] {
  if (Array.isArray(value)) return value.flatMap(keysOfNode);
  if (!isObject(value)) {
    throw new PolicyError(
      'the file is neither a semaphore nor an etcd dump: expected a JSON object',
    );
  }
  const { kvs, node } = value;
  if (Array.isArray(kvs)) return kvs.map(keyOfBase64);
  if (isObject(node)) return keysOfNode(node);
  // `etcdctl get --prefix -w json` prints this when no key matches.
  if ('header' in value) return [];
  return Object.entries(value).map(([key, value]) => ({ key, value }));
}

function keysOfNode(node: unknown): KeyAndValue[] {
  if (!isObject(node)) throw new PolicyError(`the dump has an invalid node: ${quote(node)}`);
  const { key, value, nodes } = node;
  if (Array.isArray(nodes)) return nodes.flatMap(keysOfNode);
  if (isObject(node.node) || Array.isArray(node.kvs)) return keysOf(node);
  if (typeof key !== 'string') {
    throw new PolicyError(`the dump has a node without a key: ${quote(node)}`);
  }
  // An empty directory has no value.
  return value === undefined ? [] : [{ key, value }];
}

function keyOfBase64(kv: unknown): KeyAndValue {
  if (isObject(kv) && typeof kv.key === 'string') {
    const { key, value = '' } = kv;
    if (typeof value === 'string') return { key: textOf(key), value: textOf(value) };
  }
  throw new PolicyError(
    `the dump has an entry without a base64-encoded key and value: ${quote(kv)}`,
  );
}

function textOf(base64: string): string {
  try {
    const bytes = Uint8Array.from(atob(base64), (character) => character.charCodeAt(0));
    return new TextDecoder('utf-8', { fatal: true }).decode(bytes);
  } catch {
    throw new PolicyError(
      `the dump has a key or value that is not base64-encoded UTF-8: ${quote(base64)}`,
    );
  }
}

/** Reverses Go's `url.QueryEscape`. */
function queryUnescape(part: string): string {
  try {
    return decodeURIComponent(part.replaceAll('+', ' '));
  } catch {
    return part;
  }
}

function parseJson(text: string, where: string): unknown {
  try {
    return JSON.parse(text);
  } catch (error) {
    throw new PolicyError(`${where} is not valid JSON: ${(error as Error).message}`);
  }
}

function quote(value: unknown): string {
  const text = JSON.stringify(value) ?? 'nothing';
  return text.length > 80 ? `${text.slice(0, 79)}…` : text;
}
