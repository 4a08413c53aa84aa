import {
  type ByteString,
  bytesFromText,
  emptyBytes,
  textFromBytes,
} from '@lockstep/client/internal/protocol';

export const views = [
  'overview',
  'keys',
  'events',
  'fleet',
  'locks',
  'jobs',
  'leases',
  'members',
  'clients',
] as const;
export type View = (typeof views)[number];

/**
 * A location within the console. It is stored in the URL fragment, so that links, Back and
 * reloading work.
 */
export interface Address {
  readonly view: View;
  /** The chosen lease, lock, job or host. */
  readonly name: string | undefined;
  /** The current folder, ending with "/", or empty for the root. */
  readonly folder: ByteString;
  readonly key: ByteString | undefined;
  readonly search: string;
  /** The key prefix to read if the store has more keys than the page can list. */
  readonly prefix: ByteString | undefined;
  /** Whether the keys of locks, leases and reboots are shown. */
  readonly internal: boolean;
}

export function viewAddress(view: View, name?: string): Address {
  return {
    view,
    name,
    folder: emptyBytes,
    key: undefined,
    search: '',
    prefix: undefined,
    internal: false,
  };
}

/** Returns the page address that opens a key and lists its folder. */
export function keyAddress(key: ByteString, internal = false): Address {
  return { ...viewAddress('keys'), folder: folderOf(key), key, internal };
}

/** Returns a key up to its last "/". */
export function folderOf(key: ByteString): ByteString {
  return key.slice(0, key.lastIndexOf('/') + 1) as ByteString;
}

export function parentOf(folder: ByteString): ByteString {
  return folderOf(folder.slice(0, -1) as ByteString);
}

/** Returns the innermost folder that contains a key and all the others. */
export function commonFolder(key: ByteString, others: Iterable<ByteString>): ByteString {
  let folder = folderOf(key);
  for (const one of others) while (!one.startsWith(folder)) folder = parentOf(folder);
  return folder;
}

/** Returns `a/` and `a/b/` for `a/b/`. */
export function pathTo(folder: ByteString): ByteString[] {
  return [...folder.matchAll(/\//g)].map(({ index }) => folder.slice(0, index + 1) as ByteString);
}

export function fragmentOf({ view, name, folder, key, search, prefix, internal }: Address): string {
  const isInFolder = key !== undefined && key !== folder && folderOf(key) === folder;
  const path =
    name === undefined ? percentEncode(isInFolder ? key : folder) : percentEncodeText(name);
  const query = [
    search === '' ? '' : `search=${percentEncodeText(search)}`,
    key === undefined || isInFolder ? '' : `key=${percentEncode(key)}`,
    prefix === undefined ? '' : `prefix=${percentEncode(prefix)}`,
    internal ? 'internal' : '',
  ].filter((part) => part !== '');
  return `#${view}${path === '' ? '' : `/${path}`}${query.length === 0 ? '' : `?${query.join('&')}`}`;
}

/** Parses a URL fragment. An unknown fragment leads to the overview. */
export function addressOf(fragment: string): Address {
  const [, first, path = '', query = ''] =
    /^#(\w+)(?:\/([^?]*))?(?:\?(.*))?$/s.exec(fragment) ?? [];
  const view = views.find((one) => one === first);
  if (view === undefined) return viewAddress('overview');
  const fields = new Map(
    query.split('&').map((part) => {
      const [name, ...value] = part.split('=');
      return [name, percentDecode(value.join('='))];
    }),
  );
  const internal = fields.has('internal');
  const place = percentDecode(path);
  const search = textFromBytes(fields.get('search') ?? emptyBytes) ?? '';
  if (view === 'events') return { ...viewAddress(view), folder: folderOf(place), internal };
  if (view !== 'keys')
    return { ...viewAddress(view, textFromBytes(place) || undefined), search, internal };
  const folder = folderOf(place);
  const key = fields.get('key') || (place === folder ? undefined : place);
  return { view, name: undefined, folder, key, search, prefix: fields.get('prefix'), internal };
}

function percentEncode(bytes: ByteString): string {
  const percent = (byte: string): string =>
    `%${byte.charCodeAt(0).toString(16).toUpperCase().padStart(2, '0')}`;
  // Also escape a trailing period or colon, which chat apps would leave out of the link.
  return bytes.replace(/[^\w./:@~-]|[.:]$/g, percent);
}

function percentEncodeText(text: string): string {
  return percentEncode(bytesFromText(text) ?? emptyBytes);
}

function percentDecode(text: string): ByteString {
  const byte = (_: string, digits: string): string =>
    String.fromCharCode(Number.parseInt(digits, 16));
  return (bytesFromText(text) ?? '').replace(/%([\da-f]{2})/gi, byte) as ByteString;
}
