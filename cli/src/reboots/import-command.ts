import { defineCommand, repeated } from '../framework/index.ts';

export const importCommand = defineCommand({
  usage: 'import <from> <file>',
  summary: 'import groups and slots from locksmith or airlock',
  place: 'extras',
  description:
    'Prints the groups and slot holders that another coordinator has stored in etcd. With ' +
    '--apply, declares the groups and lets the holders keep their slots until they report ' +
    'steady state. Existing groups and hosts are not changed.',
  operands: {
    from: { help: 'coordinator to import from', choices: ['locksmith', 'airlock'] },
    file: { help: 'JSON exported from etcd' },
  },
  options: {
    '--apply': 'import the groups and holders',
    '--group <name>': 'group name for a file with a single semaphore',
    '--group-map <map>': {
      help: 'rename a group, as THERE=HERE; can be repeated',
      collect: repeated,
    },
  },
  help: `
FILE contains either one semaphore as JSON or an export of several: an object of keys and values,
etcd v2 nodes, or the output of "etcdctl get --prefix ... -w json". To name the unnamed group, use
=NAME. locksmith identifies hosts by machine ID, which is converted to the ID that FleetLock clients
and agents use. A group with a limit of 0 or less is imported as paused.`,
  examples: `
lockstep reboot import locksmith web.json --group web
lockstep reboot import locksmith web.json --group web --apply`,
  async run(context, { from, file, group, groupMap = [], apply = false }) {
    const { importSlots } = await import('./import-slots.ts');
    return importSlots(context, from, file, { group, groupMap, apply });
  },
});
