/** Says which requests the audit log records, and which of their fields. */
import { arrayFromBytes, type ByteString } from '@lockstep/client/internal/protocol';
import { goQuoted } from '@lockstep/editing/printable';
import type { KeyRange, ReplyOf, RequestOf, Stamped, StoreMethod } from '../../store.ts';

export type AuditFields = Readonly<Record<string, string | number>>;

type Details<Name extends StoreMethod> = (
  request: RequestOf<Name>,
  reply: Partial<ReplyOf<Name>>,
) => Readonly<Record<string, string | number | undefined>>;

/** Each row names its fields, so that no password, hash or signing secret can reach the log. */
const rows = {
  'auth.enable': () => ({}),
  'auth.disable': () => ({}),
  'auth.userAdd': ({ name }) => ({ targetUser: name }),
  'auth.userDelete': ({ name }) => ({ targetUser: name }),
  'auth.userChangePassword': ({ name }) => ({ targetUser: name }),
  'auth.userGrantRole': ({ name, role }) => ({ targetUser: name, role }),
  'auth.userRevokeRole': ({ name, role }) => ({ targetUser: name, role }),
  'auth.roleAdd': ({ role }) => ({ role }),
  'auth.roleDelete': ({ role }) => ({ role }),
  'auth.roleGrantPermission': ({ role, permission }) => ({
    role,
    permission: permission.kind,
    ...rangeFields(permission),
  }),
  'auth.roleRevokePermission': ({ role, range }) => ({ role, ...rangeFields(range) }),
  'cluster.memberAdd': ({ peerAddress }, { member }) => ({
    memberId: member?.memberId,
    peerAddress,
  }),
  'cluster.memberRemove': ({ memberId }) => ({ memberId }),
  'cluster.memberUpdate': ({ memberId, peerAddress }) => ({ memberId, peerAddress }),
  'cluster.memberPromote': ({ memberId }) => ({ memberId }),
  'cluster.memberReplace': ({ memberId, peerAddress }) => ({ memberId, peerAddress }),
  'kv.compact': ({ revision }) => ({ revision }),
  'maintenance.erase': (range) => rangeFields(range),
} satisfies { readonly [Name in StoreMethod]?: Details<Name> };

export type AuditedMethod = keyof typeof rows;
export type AuditedAction = AuditedMethod | 'maintenance.snapshot';

export const auditedMethods = Object.keys(rows) as readonly AuditedMethod[];
const audited: ReadonlySet<string> = new Set(auditedMethods);

export function isAudited(name: string): name is AuditedMethod {
  return audited.has(name);
}

/** The maximum length of a field, since a request may fail before its names are validated. */
const lengthMax = 300;

export function detailsOf(action: AuditedAction, request: object, reply: object): AuditFields {
  if (action === 'maintenance.snapshot')
    return { revision: (reply as Stamped<object>).stamp.revision };
  const row: (request: never, reply: never) => ReturnType<Details<StoreMethod>> = rows[action];
  // The casts are safe because the request and the reply are those of `action`.
  const fields: Record<string, string | number> = {};
  for (const [name, value] of Object.entries(row(request as never, reply as never))) {
    if (value !== undefined) fields[name] = typeof value === 'string' ? shortened(value) : value;
  }
  return fields;
}

export function shortened(text: string): string {
  return text.length > lengthMax ? `${text.slice(0, lengthMax)}...` : text;
}

export function rangeFields({ key, rangeEnd }: KeyRange): Record<string, string | undefined> {
  return { key: keyText(key), rangeEnd: rangeEnd === '' ? undefined : keyText(rangeEnd) };
}

/** Returns a key as text, with escapes such as `\xff` for the bytes that aren't printable. */
function keyText(key: ByteString): string {
  return goQuoted(arrayFromBytes(key.slice(0, lengthMax + 1) as ByteString)).slice(1, -1);
}

/** Quotes a name that a user has chosen, so that it can't pass for another part of a log line. */
export function quoted(text: string): string {
  return goQuoted(new TextEncoder().encode(text));
}
