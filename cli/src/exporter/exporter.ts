import { defineCommand } from '../framework/index.ts';

export const exporter = defineCommand({
  usage: 'exporter',
  summary: 'serve Prometheus metrics for jobs, elections and locks',
  description:
    'Serves /metrics for every job, election and lock that its user may read. It reads them ' +
    'from the store, so it keeps reporting when all replicas of a service are down. Runs until ' +
    'Ctrl-C.',
  options: {
    '--listen <host:port>': { help: 'listen address', default: '127.0.0.1:9379' },
  },
  help: `
The exporter never writes, so give it a read-only user. Its port has no authentication, and shows
the names of jobs, elections and leaders.`,
  examples: `
lockstep exporter`,
  async run(context, { listen }) {
    context.io.dropUnwritable();
    const { runExporter } = await import('./run-exporter.ts');
    return runExporter(context, listen);
  },
});
