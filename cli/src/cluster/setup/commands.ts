import { type Context, defineCommand } from '../../framework/index.ts';
import { tlsSanOption } from '../../setup/tls-san-option.ts';

async function machineOf({ io }: Context) {
  return (await import('../../setup/systemd-host.ts')).thisMachine(io.env);
}

export const setupCommands = [
  defineCommand({
    usage: 'init',
    summary: 'start a new, secured cluster on this host',
    description:
      'Creates a certificate authority and a root password, then runs the first member as a ' +
      'service with TLS and authentication enabled. Must be run as root, and is safe to rerun.',
    options: {
      '--address <address>':
        "HOST or HOST:PORT that other hosts use to reach this member; a new address moves a sole member (default: this host's address on the default route)",
      ...tlsSanOption,
      '--restore <file>':
        'after losing all members, start from this backup; reuses any secrets in /etc/lockstep and creates the missing ones',
    },
    examples: 'lockstep member init --address 10.0.0.1',
    async run(context, options) {
      const { init } = await import('./init.ts');
      return init(context, options, await machineOf(context));
    },
  }),
  defineCommand({
    usage: 'invite <address>',
    summary: 'create an invitation for another host to join the cluster',
    description:
      'Adds a pending member at this address and prints a secret invitation for "lockstep member ' +
      'join". The pending member cannot vote until its host has joined. If an existing member at ' +
      'this address is not responding, the new one replaces it. Any unused invitation for ' +
      'another address is revoked. Run this as root on the host where you ran "lockstep member ' +
      'init".',
    operands: {
      address: { help: 'HOST or HOST:PORT that other hosts use to reach the new member' },
    },
    options: tlsSanOption,
    examples: 'lockstep member invite 10.0.0.2 | ssh root@10.0.0.2 lockstep member join -',
    async run(context, options) {
      const { invite } = await import('./invite.ts');
      return invite(context, options, await machineOf(context));
    },
  }),
  defineCommand({
    usage: 'join <invitation>',
    summary: 'join this host to an existing cluster',
    description:
      'Checks that this host and the existing members can reach each other, runs the new member ' +
      'as a service, and waits for it to become a voter. Must be run as root, and is safe to ' +
      'rerun.',
    operands: {
      invitation: {
        help: 'file containing the output of "lockstep member invite", or - for standard input',
      },
    },
    examples: 'lockstep member join invitation.txt',
    async run(context, { invitation }) {
      const { join } = await import('./join.ts');
      return join(context, invitation, await machineOf(context));
    },
  }),
];
