import { json, lines } from '../output/format.ts';
import { printableText } from '../output/printable.ts';
import type { Context } from '../shell/context.ts';
import { UsageError } from '../shell/failure.ts';
import { print } from '../shell/io.ts';
import { newPassword } from '../shell/password.ts';
import { changeRights, withAuth } from './auth.ts';

export interface PasswordOptions {
  readonly newUserPassword?: string;
}

export interface UserAddOptions extends PasswordOptions {
  readonly password?: boolean;
}

/** `user add NAME[:PASSWORD]`: reads the password from standard input if it is not in the arguments. */
export async function userAdd(
  context: Context,
  given: string,
  { newUserPassword, password: hasPassword = true }: UserAddOptions,
): Promise<number> {
  const colon = given.indexOf(':');
  const name = colon < 0 ? given : given.slice(0, colon);
  const inName = colon < 0 ? undefined : given.slice(colon + 1);
  const known = newUserPassword ?? inName;
  if (!hasPassword && known !== undefined) {
    throw new UsageError('--no-password and a password cannot be used together');
  }
  const password = hasPassword ? (known ?? (await newPassword(context.io, name))) : undefined;
  return withAuth(context, async (auth) => {
    await auth.addUser(name, password);
    await print(context.io, `User ${name} created\n`);
  });
}

export async function userDelete(context: Context, name: string): Promise<number> {
  return withAuth(context, async (auth) => {
    await auth.deleteUser(name);
    await print(context.io, `User ${name} deleted\n`);
  });
}

export async function userPasswd(
  context: Context,
  name: string,
  { newUserPassword }: PasswordOptions,
): Promise<number> {
  const password = newUserPassword ?? (await newPassword(context.io, name));
  return withAuth(context, async (auth) => {
    await auth.changePassword(name, password);
    await print(context.io, 'Password updated\n');
  });
}

export async function userGet(context: Context, name: string): Promise<number> {
  const { io, output } = context;
  return withAuth(context, async (auth) => {
    const roles = await auth.rolesOf(name);
    if (output === 'json') await print(io, json({ name, roles }));
    else
      await print(
        io,
        `User: ${printableText(name)}\nRoles:${roles.map((role) => ` ${printableText(role)}`).join('')}\n`,
      );
  });
}

export async function userList(context: Context): Promise<number> {
  const { io, output } = context;
  return withAuth(context, async (auth) => {
    const users = await auth.users();
    await print(io, output === 'json' ? json({ users }) : lines(users.map(printableText)));
  });
}

export async function userGrantRole(context: Context, name: string, role: string): Promise<number> {
  return changeRights(context, async (auth) => {
    await auth.grantRole(name, role);
    await print(context.io, `Role ${role} is granted to user ${name}\n`);
  });
}

export async function userRevokeRole(
  context: Context,
  name: string,
  role: string,
): Promise<number> {
  return changeRights(context, async (auth) => {
    await auth.revokeRole(name, role);
    await print(context.io, `Role ${role} is revoked from user ${name}\n`);
  });
}
