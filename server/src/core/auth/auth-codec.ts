/** The binary format of auth changes in the log and of the auth state in a snapshot. */
import type { Reader, Writer } from '../base/codec.ts';
import { authChanges, roleMessage, userMessage } from '../messages/auth.ts';
import { readEnum, readMessage, writeMessage } from '../messages/log-codec.ts';
import { count, flag, list, Message, text } from '../messages/message-schema.ts';
import type { AuthChange } from '../model.ts';
import type { AuthRecords } from './auth-state.ts';

const actions = Object.keys(authChanges) as AuthChange['action'][];

export function writeAuthChange(writer: Writer, change: AuthChange, version: number): void {
  writer.u8(actions.indexOf(change.action));
  const described: Message<object> = authChanges[change.action];
  writeMessage(writer, described, change, version);
}

export function readAuthChange(reader: Reader, version: number): AuthChange {
  const action = readEnum(reader, actions);
  const described: Message<object> = authChanges[action];
  return { action, ...readMessage(reader, described, version) } as AuthChange;
}

const authMessage = new Message({
  enabled: flag(),
  revision: count(),
  secret: text(),
  users: list(0, userMessage),
  roles: list(0, roleMessage),
});

/** Sorts users and roles by name, so that all members write the same bytes. */
export function writeAuth(writer: Writer, auth: AuthRecords, version: number): void {
  const sorted = { ...auth, users: byName(auth.users), roles: byName(auth.roles) };
  writeMessage(writer, authMessage, sorted, version);
}

export function readAuth(reader: Reader, version: number): AuthRecords {
  const { users, roles, ...auth } = readMessage(reader, authMessage, version);
  return {
    ...auth,
    users: new Map(users.map((user) => [user.name, user])),
    roles: new Map(roles.map((role) => [role.name, role])),
  };
}

function byName<Kept extends { readonly name: string }>(map: ReadonlyMap<string, Kept>): Kept[] {
  return [...map.values()].sort((left, right) => (left.name < right.name ? -1 : 1));
}
