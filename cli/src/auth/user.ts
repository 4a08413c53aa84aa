import {
  defineCommand,
  group,
  newPassword,
  printableText,
  UsageError,
} from '../framework/index.ts';
import { changePermissions, withAuth } from './auth.ts';

const passwordOption = {
  '--new-user-password <password>': 'the new password (visible in the process list)',
};

export const user = group({
  name: 'user',
  summary: 'manage users and their passwords and roles',
  description: "Manages the cluster's users. Requires the root role.",
  commands: [
    defineCommand({
      usage: 'add <name>',
      summary: 'create a user',
      description:
        'Creates a user. The password is read from the terminal or from the first line of ' +
        'standard input, unless it is given as NAME:PASSWORD or with --new-user-password.',
      options: {
        ...passwordOption,
        '--no-password': 'allow login only with a certificate or a signed token',
      },
      examples: `
echo secret | lockstep user add ada
lockstep user add bob --new-user-password secret`,
      table: 'as text',
      async run(context, { name: given, newUserPassword, password: hasPassword }) {
        // Split NAME:PASSWORD only if a password is still needed, because certificate usernames
        // such as system:node contain colons.
        const colon = hasPassword && newUserPassword === undefined ? given.indexOf(':') : -1;
        const name = colon < 0 ? given : given.slice(0, colon);
        const inlinePassword = colon < 0 ? undefined : given.slice(colon + 1);
        const known = newUserPassword ?? inlinePassword;
        if (!hasPassword && known !== undefined) {
          throw new UsageError('--no-password and a password cannot be used together');
        }
        const password = hasPassword ? await newPassword(context.io, name, known) : undefined;
        await withAuth(context, (auth) => auth.addUser(name, password));
        return { text: `User ${name} created\n` };
      },
    }),
    defineCommand({
      usage: 'passwd <name>',
      summary: "change a user's password",
      description: "Changes a user's password and invalidates their auth tokens.",
      options: passwordOption,
      examples: 'echo other | lockstep user passwd ada',
      table: 'as text',
      async run(context, { name, newUserPassword }) {
        const password = await newPassword(context.io, name, newUserPassword);
        await withAuth(context, (auth) => auth.changePassword(name, password));
        return { text: 'Password updated\n' };
      },
    }),
    defineCommand({
      usage: 'grant-role <name> <role>',
      summary: 'grant a role to a user',
      description: 'Grants a role to a user. The root role has all permissions.',
      examples: 'lockstep user grant-role ada root',
      table: 'as text',
      run(context, { name, role }) {
        const text = `Role ${role} is granted to user ${name}\n`;
        return changePermissions(context, (auth) => auth.grantRole(name, role), text);
      },
    }),
    defineCommand({
      usage: 'get <name>',
      summary: "show a user's roles",
      description: 'Prints the roles granted to a user.',
      examples: 'lockstep user get ada',
      table: 'as text',
      async run(context, { name }) {
        const roles = await withAuth(context, (auth) => auth.rolesOf(name));
        return {
          json: { name, roles },
          text: [`User: ${printableText(name)}`, ['Roles:', ...roles.map(printableText)].join(' ')],
        };
      },
    }),
    defineCommand({
      usage: 'list',
      summary: 'list all users',
      description: 'Prints the names of all users.',
      examples: 'lockstep user list',
      table: 'as text',
      async run(context) {
        const users = await withAuth(context, (auth) => auth.users());
        return { json: { users }, text: users.map(printableText) };
      },
    }),
    defineCommand({
      usage: 'revoke-role <name> <role>',
      summary: 'revoke a role from a user',
      description: 'Revokes a role from a user.',
      examples: 'lockstep user revoke-role ada root',
      table: 'as text',
      run(context, { name, role }) {
        const text = `Role ${role} is revoked from user ${name}\n`;
        return changePermissions(context, (auth) => auth.revokeRole(name, role), text);
      },
    }),
    defineCommand({
      usage: 'delete <name>',
      summary: 'delete a user',
      description: 'Deletes a user and invalidates their auth tokens.',
      examples: 'lockstep user delete ada',
      table: 'as text',
      async run(context, { name }) {
        await withAuth(context, (auth) => auth.deleteUser(name));
        return { text: `User ${name} deleted\n` };
      },
    }),
  ],
});
