import { defineCommand } from '../framework/index.ts';

export const usageCommand = defineCommand({
  usage: 'usage [prefix]',
  summary: 'show which folders use the most memory',
  description:
    'Shows the keys, size and history of each folder directly under a prefix, largest first. ' +
    'Only keys that you may read are counted.',
  help: `
Sizes are estimates of memory, as the quota counts it. History consists of earlier values and
deleted keys. The 50 largest folders are listed, and the rest share one row. If a program leaks
keys, a row's newest key is usually one of them. The command waits up to a minute for the member
to count.`,
  examples: `
lockstep put app/sessions/1 ada
lockstep usage
# look inside a folder
lockstep usage app/`,
  table: true,
  async run(context, { prefix = '' }) {
    const { showUsage } = await import('./usage.ts');
    return showUsage(context, prefix);
  },
});
