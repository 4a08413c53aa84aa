import { readDeclarations } from './declarations.ts';
import { publicEntries, publishedPackages } from './packages.ts';

export function exportFacts(): string[] {
  const packages = publishedPackages();
  return [
    ...packages.map(({ name }) => `package ${name}`),
    ...packages.flatMap(({ programs }) => [...programs.keys()].map((one) => `program ${one}`)),
    ...readDeclarations(publicEntries(), (found) =>
      [...found].flatMap(([entry, exports]) => [
        `entry ${entry}`,
        ...exports.map(
          ({ name, isValue }) => `export ${entry} ${name} ${isValue ? 'value' : 'type'}`,
        ),
      ]),
    ),
  ];
}
