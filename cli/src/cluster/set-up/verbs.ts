import { type Context, verb } from '../../shell/index.ts';

async function machineOf({ io }: Context) {
  return (await import('../../set-up/machine.ts')).thisMachine(io.env);
}

export const setUpVerbs = [
  verb({
    usage: 'init',
    summary: 'start a secure store on this host',
    description:
      'Creates a certificate authority and a password for root, and runs the first member as a ' +
      'service, with TLS and users. Can be repeated, and needs root.',
    options: {
      '--address <address>':
        'HOST or HOST:PORT at which other hosts reach the member (the address of the default route)',
      '--restore <file>':
        'after the loss of all members: begin with this backup, and the kept secrets in /etc/lockstep',
    },
    examples: 'lockstep member init --address 10.0.0.1',
    async run(context, options) {
      const { init } = await import('./init.ts');
      return init(context, options, await machineOf(context));
    },
  }),
  verb({
    usage: 'invite <address>',
    summary: 'print the invitation with which another host joins',
    description:
      'Reserves a place for a member at this address, and prints a secret invitation for "lockstep ' +
      'member join". The place has no vote until its host has joined. If the member at this ' +
      'address does not answer, the new one replaces it. Withdraws an unused invitation for another ' +
      'address. Run it as root on the host of "lockstep member init".',
    operands: { address: { help: 'HOST or HOST:PORT at which other hosts reach the new member' } },
    examples: 'lockstep member invite 10.0.0.2 | ssh root@10.0.0.2 lockstep member join -',
    async run(context, { address }) {
      const { invite } = await import('./invite.ts');
      return invite(context, address, await machineOf(context));
    },
  }),
  verb({
    usage: 'join <invitation>',
    summary: 'run a member of an existing store on this host',
    description:
      'Checks that this host and the members reach each other, runs the member as a service, and ' +
      'waits until it votes. Can be repeated, and needs root.',
    operands: {
      invitation: {
        help: 'a file with what "lockstep member invite" has printed, or - for standard input',
      },
    },
    examples: 'lockstep member join invitation.txt',
    async run(context, { invitation }) {
      const { join } = await import('./join.ts');
      return join(context, invitation, await machineOf(context));
    },
  }),
];
