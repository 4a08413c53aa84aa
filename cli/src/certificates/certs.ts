import { defineCommand, group } from '../framework/index.ts';

export const certs = group({
  name: 'certs',
  summary: 'create TLS certificates for testing',
  description: 'Creates certificates for clients and members.',
  hasHelpCommand: true,
  commands: [
    defineCommand({
      usage: 'dev',
      summary: 'create a CA and certificates for a server, a peer and a client',
      description:
        'Creates a CA and certificates for a server, a peer and a client, then prints example ' +
        'commands that use them. Existing files are never overwritten, and the private keys are ' +
        'readable only by their owner.',
      options: {
        '--dir <directory>': { help: 'output directory', default: './certs' },
        '--hosts <list>': {
          help: 'comma-separated hostnames and IP addresses of the members',
          default: 'localhost,127.0.0.1,::1',
        },
        '--client <name>': { help: 'common name of the client certificate', default: 'client' },
      },
      examples: `
# for members on this host, in ./certs
lockstep certs dev
# include members on other hosts
lockstep certs dev --dir ./fleet-certs --hosts localhost,127.0.0.1,a.example,10.0.0.5`,
      table: 'as text',
      async run(_, { dir, hosts, client }) {
        const { writeDevCertificates } = await import('./dev-certificates.ts');
        return { text: await writeDevCertificates(dir, hosts, client) };
      },
    }),
  ],
});
