import type { Permission, PermissionKind } from '@lockstep/client';
import {
  defineCommand,
  exitCodes,
  group,
  type Io,
  printableText,
  UsageError,
  warn,
} from '../framework/index.ts';
import { askYesNo } from '../framework/prompt.ts';
import { parseSelector, selectionOptions } from '../keys/key-selector.ts';
import { changePermissions, withAuth } from './auth.ts';

const permissionKinds: readonly PermissionKind[] = ['read', 'write', 'readwrite'];

export const role = group({
  name: 'role',
  summary: 'manage roles and their permissions',
  description: "Manages the cluster's roles. Requires the root role.",
  commands: [
    defineCommand({
      usage: 'add <role>',
      summary: 'create a role',
      description: 'Creates a role with no permissions.',
      examples: 'lockstep role add ops',
      table: 'as text',
      async run(context, { role }) {
        await withAuth(context, (auth) => auth.addRole(role));
        return { text: `Role ${role} created\n` };
      },
    }),
    defineCommand({
      usage: 'grant-permission <role> <kind> <key> [end]',
      summary: 'grant read or write access to keys',
      description:
        'Grants read, write or readwrite access to a key, or to the range [key, end). An empty key ' +
        'with --prefix or --from-key means all keys, and needs confirmation or --yes.',
      options: {
        ...selectionOptions,
        '--yes': 'grant access to all keys without asking',
      },
      examples: 'lockstep role grant-permission ops readwrite config/ --prefix',
      table: 'as text',
      async run(context, { role, kind, key, end, yes, ...options }) {
        const permission = permissionKinds.find((known) => known === kind);
        if (permission === undefined) {
          throw new UsageError(
            `unknown permission "${kind}"; valid permissions are ${permissionKinds.join(', ')}`,
          );
        }
        const keys = parseSelector(key, end, options);
        // An empty key is often an unset variable.
        const isForAllKeys = key === '' && !('key' in keys);
        if (isForAllKeys && yes !== true && !(await isConfirmed(context.io, permission))) {
          warn(context.io, 'nothing was granted');
          return exitCodes.refused;
        }
        const text = `Role ${role} updated\n`;
        return changePermissions(
          context,
          (auth) => auth.grantPermission(role, permission, keys),
          text,
        );
      },
    }),
    defineCommand({
      usage: 'get <role>',
      summary: "show a role's permissions",
      description: 'Prints which keys a role can read and write.',
      examples: 'lockstep role get ops',
      table: 'as text',
      async run(context, { role }) {
        const permissions = await withAuth(context, (auth) => auth.permissionsOf(role));
        return {
          json: { role, permissions },
          text: [`Role ${role}`, ...permissionLines(permissions)],
        };
      },
    }),
    defineCommand({
      usage: 'revoke-permission <role> <key> [end]',
      summary: 'revoke a permission',
      description:
        'Revokes a permission. The key or range must exactly match the one that was granted.',
      options: selectionOptions,
      examples: 'lockstep role revoke-permission ops config/ --prefix',
      table: 'as text',
      run(context, { role, key, end, ...options }) {
        const keys = parseSelector(key, end, options);
        const text = `Role ${role} updated\n`;
        return changePermissions(context, (auth) => auth.revokePermission(role, keys), text);
      },
    }),
    defineCommand({
      usage: 'list',
      summary: 'list all roles',
      description: 'Prints the names of all roles.',
      examples: 'lockstep role list',
      table: 'as text',
      async run(context) {
        const roles = await withAuth(context, (auth) => auth.roles());
        return { json: { roles }, text: roles.map(printableText) };
      },
    }),
    defineCommand({
      usage: 'delete <role>',
      summary: 'delete a role',
      description: 'Deletes a role and revokes it from all users.',
      examples: 'lockstep role delete ops',
      table: 'as text',
      async run(context, { role }) {
        await withAuth(context, (auth) => auth.deleteRole(role));
        return { text: `Role ${role} deleted\n` };
      },
    }),
  ],
});

/** Asks before a grant for all keys. @throws UsageError without a terminal. */
function isConfirmed(io: Io, kind: PermissionKind): Promise<boolean> {
  const access = `${kind} access to all keys`;
  if (io.stdin.isTTY === true && io.stdout.isTTY === true) return askYesNo(io, `Grant ${access}?`);
  throw new UsageError(
    `nothing was granted: the key is empty, so this would grant ${access}; if that is what you want, add --yes`,
  );
}

function permissionLines(permissions: readonly Permission[]): string[] {
  const rows = (action: PermissionKind): string[] =>
    permissions
      .filter(({ permission }) => permission === action || permission === 'readwrite')
      .map((permission) => `\t${rangeText(permission)}`);
  return ['KV Read:', ...rows('read'), 'KV Write:', ...rows('write')];
}

function rangeText({ key, rangeEnd }: Pick<Permission, 'key' | 'rangeEnd'>): string {
  const text = (wire: Permission['key']): string =>
    typeof wire === 'string' ? wire : `base64:${wire.base64}`;
  if (rangeEnd === undefined) return text(key);
  if (rangeEnd === '\0') {
    return key === '' || key === '\0' ? '[, <open ended>' : `[${text(key)}, <open ended>`;
  }
  return `[${text(key)}, ${text(rangeEnd)})`;
}
