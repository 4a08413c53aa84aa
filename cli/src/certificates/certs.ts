import { group, verb } from '../shell/index.ts';

export const certs = group({
  name: 'certs',
  summary: 'create TLS certificates for testing',
  description: 'Creates certificates for clients and members.',
  hasHelpVerb: true,
  verbs: [
    verb({
      usage: 'dev',
      summary: 'create a CA and certificates for a server, a peer and a client',
      description:
        'Creates a CA and certificates for a server, a peer and a client, and prints the ' +
        'commands that use them. Existing files are not overwritten; only their owner can read ' +
        'the private keys.',
      options: {
        '--dir <directory>': { help: 'directory for the files', default: './certs' },
        '--hosts <list>': {
          help: 'host names and IP addresses of the members, comma-separated',
          default: 'localhost,127.0.0.1,::1',
        },
        '--client <name>': { help: 'common name of the client certificate', default: 'client' },
      },
      examples: `
# for members on this host, in ./certs
lockstep certs dev
# also for members on other hosts
lockstep certs dev --dir ./fleet-certs --hosts localhost,127.0.0.1,a.example,10.0.0.5`,
      table: 'as text',
      async run(_, { dir, hosts, client }) {
        const { writeDevCertificates } = await import('./dev-certificates.ts');
        return { text: await writeDevCertificates(dir, hosts, client) };
      },
    }),
  ],
});
