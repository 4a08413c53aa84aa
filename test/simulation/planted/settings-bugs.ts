import type { PlantedBug } from './planted-bug.ts';

export const settingsBugs: readonly PlantedBug[] = [
  {
    name: 'restart-forgets-valid-settings',
    edits: [
      {
        file: 'recipes/config/src/live-document/valid-value.ts',
        find: 'if (file.saved === undefined) return;',
        replace: 'return;',
      },
    ],
    effect:
      'A service that restarts while its folder is invalid gets other settings than a running one.',
    world: 'restarts',
    breaks: ['deep-equal'],
    seeds: 40,
  },
];
