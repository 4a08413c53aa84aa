import { repeated, verb } from '../shell/index.ts';

export const importVerb = verb({
  usage: 'import <from> <file>',
  summary: 'import the groups and slots of locksmith or airlock',
  place: 'extras',
  description:
    'Prints the groups and slot holders that another coordinator has stored in etcd. With ' +
    '--apply, declares the groups, and lets holders keep their slots until they report ' +
    'steady state. Existing groups and hosts are not changed.',
  operands: {
    from: { help: 'other coordinator', choices: ['locksmith', 'airlock'] },
    file: { help: 'JSON exported from etcd' },
  },
  options: {
    '--apply': 'import the groups and holders',
    '--group <name>': 'group name for a file with a single semaphore',
    '--group-map <map>': {
      help: 'THERE=HERE: renames a group; can be repeated',
      collect: repeated,
    },
  },
  help: `
FILE is the JSON of one semaphore, or an export of several: an object of keys and values, nodes of
etcd v2, or the output of "etcdctl get --prefix ... -w json". To name the unnamed group, use =NAME.
locksmith identifies hosts by machine id, which is converted to the id that FleetLock clients and
agents use. A group with a limit of 0 or less is imported as paused.`,
  examples: `
echo '{"semaphore":1,"max":2,"holders":["1c09ca98649c4c7abc779cd04c96812e"]}' > web.json
lockstep reboot import locksmith web.json --group web
lockstep reboot import locksmith web.json --group web --apply`,
  async run(context, { from, file, group, groupMap = [], apply = false }) {
    const { importSlots } = await import('./import-slots.ts');
    return importSlots(context, from, file, { group, groupMap, apply });
  },
});
