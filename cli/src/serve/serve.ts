import { etcdFlagWords } from '@lockstep/server/internal/etcd-flags';
import { defineCommand, type OptionRow, programOf, wholeNumber } from '../framework/index.ts';
import type { MemberOptions } from '../member-config/member-config.ts';
import { planMembers } from './dev-members.ts';
import { serveFlags } from './serve-flags.ts';

const etcdOption: OptionRow = { help: '', hidden: true };

export const serveCommands = [
  defineCommand({
    usage: 'serve',
    summary: 'run a cluster member or an etcd gateway',
    connects: false,
    place: 'first',
    description:
      'Runs a cluster member until Ctrl-C. With --upstream, runs a gateway to an existing etcd ' +
      'cluster instead.',
    options: {
      ...serveFlags,
      ...Object.fromEntries(etcdFlagWords().map((flag) => [flag, etcdOption])),
      '--config <file>': 'YAML configuration file whose keys are named after these flags',
      '--check': 'validate the settings, files and certificates, then exit',
    },
    help: `
Every flag has a matching environment variable, such as LOCKSTEP_DATA_DIR for --data-dir. Flags
override environment variables, which override the configuration file. etcd's flags and ETCD_*
environment variables are also accepted.`,
    examples: `
# a single member with its data in ./lockstep-data
lockstep serve
# check the settings before a restart
lockstep serve --check
# a second, separate member on the same host
lockstep serve --listen 127.0.0.1:4001 --data-dir ./second-data
# check the settings for a gateway to an existing etcd cluster
lockstep serve --check --upstream http://etcd-1:2379,http://etcd-2:2379`,
    table: 'as text',
    async run(context, options, command) {
      // These flags are also global options, and commander assigns them to the program.
      const { discoverySrv, discoverySrvName } = programOf(command).opts<MemberOptions>();
      const { runServer } = await import('./run-server.ts');
      return runServer(context, { ...options, discoverySrv, discoverySrvName });
    },
  }),
  defineCommand({
    usage: 'dev',
    summary: 'run a local cluster for development',
    connects: false,
    place: 'first',
    description:
      'Runs a local cluster until Ctrl-C, with each member in its own process. Members that you ' +
      'kill are restarted automatically.',
    options: {
      '--members <count>': { help: 'number of members: 1, 3 or 5', default: '3' },
      '--data-dir <directory>': 'data directory (default: a temporary directory)',
      '--base-port <port>': {
        help: 'client port of the first member; each member uses two ports',
        default: '2379',
      },
      '--no-restart': 'do not restart members',
    },
    examples: `
# three members, on 127.0.0.1:2379, 2381 and 2383
lockstep dev
# five members, starting at port 4000
lockstep dev --members 5 --base-port 4000`,
    table: 'as text',
    async run(context, { members, basePort, dataDir, restart }) {
      context.io.dropUnwritable();
      const planned = planMembers(
        wholeNumber(members, '--members'),
        wholeNumber(basePort, '--base-port'),
      );
      const { runLocalCluster } = await import('./local-cluster.ts');
      return runLocalCluster(context, planned, dataDir, restart);
    },
  }),
];
