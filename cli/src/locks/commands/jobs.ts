import { type Cli, withExamples } from '../../shell/commands.ts';

export function addJobsCommand({ program, context, run }: Cli): void {
  // No subcommands, because "run" alone is a prefix, as in version 1.0.
  const jobs = program
    .command('jobs [prefix] [name]')
    .usage('[options] [prefix | run NAME | pause NAME | resume NAME]')
    .summary('print, run, pause and resume the scheduled jobs')
    .description(
      'Prints the scheduled jobs of Node services (PeriodicJob): the next run, the last run with its result, and the ' +
        'leader, which runs the job. With PREFIX, only jobs whose names begin with it.',
    )
    .addHelpText('after', ordersHelp)
    .action(async (first: string | undefined, name: string | undefined) =>
      run(
        name === undefined
          ? (await import('../jobs.ts')).jobs(context(), first)
          : (await import('../job-orders.ts')).orderJob(context(), first ?? '', name),
      ),
    );
  withExamples(jobs, 'lockstep jobs\nlockstep jobs mail/ --output table');
}

const ordersHelp = `
  jobs run NAME     asks the leader for one run, also during a pause, and ends when it has started
  jobs pause NAME   lets no scheduled run start on any replica; a run in progress continues
  jobs resume NAME  ends the pause; the runs of the pause are not made up for`;
