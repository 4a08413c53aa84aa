import type { Command } from 'commander';
import { type Cli, withExamples } from '../../../../cli/src/shell/commands.ts';
import type { FleetLockOptions } from '../fleetlock.ts';
import type { RebootServeOptions } from '../serve.ts';

export function addRebootServe(reboot: Command, { context, run }: Cli): void {
  const serve = reboot
    .command('serve')
    .summary('grant slots, and serve FleetLock, metrics and health')
    .description(
      'Serves the FleetLock protocol for Fedora CoreOS and other hosts, /metrics and /healthz, and grants ' +
        'slots while elected as coordinator. Prints events to standard error. Runs until Ctrl-C.',
    )
    .option('--listen <host:port>', 'listen address', '127.0.0.1:3333')
    .option('--hold <duration>', 'maximum time that a request waits for a slot', '10s')
    .option('--base-path <path>', 'path prefix of /v1/pre-reboot and /v1/steady-state (/)')
    .option('--notify <url>', 'webhook to which events are sent; can be repeated', repeated, [])
    .option('--no-coordinate', 'do not grant slots from this server')
    .option('--cert-file <file>', 'serve HTTPS with this certificate')
    .option('--key-file <file>', 'private key of --cert-file')
    .option('--client-ca <file>', 'require client certificates that are signed by this CA')
    .option(
      '--client-cert-groups',
      'require the group of a request as CN or OU of the client certificate',
    )
    .addHelpText('after', serveHelp)
    .action(async (options: RebootServeOptions) =>
      run((await import('../serve.ts')).rebootServe(context(), options)),
    );
  withExamples(
    serve,
    `
lockstep reboot serve
# listen on all interfaces, and send events to a webhook
lockstep reboot serve --listen 0.0.0.0:3333 --notify https://chat.example/hooks/1`,
  );
}

export function addRebootFleetLock(reboot: Command, { context, run }: Cli): void {
  const fleetlock = reboot
    .command('fleetlock')
    .helpCommand(false)
    .summary('hold a slot during a job');
  fleetlock.description(
    'Holds a slot of any FleetLock server during a job, as a host does during a reboot.',
  );
  const lock = withHost(fleetlock.command('lock'))
    .summary('wait for a slot of a group')
    .description(
      'Waits for a slot, and holds it until "fleetlock unlock", even if the job exits before.',
    )
    .option('--wait <duration>', 'maximum time to wait (no limit)')
    .addHelpText('after', lockHelp)
    .action(async (options: FleetLockOptions) =>
      run((await import('../fleetlock.ts')).fleetLock(context(), options)),
    );
  const [url, id] = ['http://127.0.0.1:3333', 'job-1'];
  withExamples(
    lock,
    `lockstep reboot fleetlock lock --url ${url} --group jobs --id ${id} --wait 10m`,
  );
  const unlock = withHost(fleetlock.command('unlock'))
    .summary('release the slot of a group')
    .description('Releases the slot. Also succeeds if no slot is held.')
    .action(async (options: FleetLockOptions) =>
      run((await import('../fleetlock.ts')).fleetUnlock(context(), options)),
    );
  withExamples(unlock, `lockstep reboot fleetlock unlock --url ${url} --group jobs --id ${id}`);
}

function withHost(command: Command): Command {
  return command
    .requiredOption('--url <url>', 'URL of the server, without /v1/...')
    .requiredOption('--group <name>', 'group of the slot')
    .requiredOption('--id <text>', 'id of the holder, the same for lock and unlock')
    .option('--token-file <file>', 'file with the token of the group');
}

function repeated(url: string, before: readonly string[]): string[] {
  return [...before, url];
}

const serveHelp = `
Several servers can run at the same time: all serve FleetLock, and one of them grants slots. Declare
groups with "lockstep reboot groups set". A waiting request is answered as soon as a slot is free. A
client that disconnects keeps its position in the queue, but gets no slot. While the store is
unreachable, requests get status 503, and no host reboots.`;

const lockHelp = `
Exit codes: 0 a slot is held, 1 refused (unknown group or wrong token), 2 no answer for the time of
--timeout, 121 no slot was free within --wait. If a job is killed while it waits, it may still get a
slot: run "fleetlock unlock" in any case. To trust a private CA, set NODE_EXTRA_CA_CERTS.`;
