/** Generated files are exempt from the rules below. */
export function isGenerated(file: string): boolean {
  return file.startsWith('server/src/etcd/gen/');
}

/** Names that tools or conventions prescribe. */
const conventional =
  /^(README|ARCHITECTURE|FLEETLOCK|INSTALL|CONTRIBUTING|SECURITY)\.md$|^(LICENSE|Dockerfile)$|^\.(dockerignore|gitattributes|gitignore|npmrc|ci|github|c8rc\.json)$|^tsconfig\.base\.json$/;

const version = /^\d+\.\d+\.\d+(-[a-z]+)?$/;

const kebabCase = /^[a-z0-9]+(-[a-z0-9]+)*((\.slow)?\.test|\.d)?(\.[a-z]+)?$/;

/** Names that do not describe the contents of a file. */
const vague = /(^|[-.])(utils?|helpers?|misc|commons?)([-.]|$)/;

export function badName(file: string): string | undefined {
  for (const name of file.split('/')) {
    if (conventional.test(name) || version.test(name)) continue;
    if (!kebabCase.test(name)) return `${file}: ${name} is not in kebab-case`;
    if (vague.test(name)) return `${file}: ${name} does not describe its contents`;
  }
  return undefined;
}

interface Ban {
  readonly pattern: RegExp;
  readonly why: string;
}

/** Assembled from pieces, so that this file does not match its own patterns. */
const todo = ['TO', 'DO'].join('');
const bans: readonly Ban[] = [
  {
    pattern: new RegExp(`\\b${todo}\\b(?!\\W{0,3}\\w+(\\W+\\w+){2})`),
    why: `a ${todo} must describe the work`,
  },
  { pattern: new RegExp(`\\b${['FIX', 'ME'].join('')}\\b`), why: 'fix it or describe the fault' },
  {
    pattern: new RegExp(`(?<![\\w.~-])/(${['work', 'home', 'root', 'Users'].join('|')})/\\w`),
    why: 'a path on a particular machine',
  },
  {
    pattern: new RegExp(
      `\\b(${['registry', 'npm', 'nexus', 'artifactory', 'verdaccio'].join('|')})\\.[\\w-]+(\\.[\\w-]+)*\\.?(com|org|net|io|dev|internal|local)\\b|\\b${['npm', 'js'].join('')}\\.(org|com)\\b`,
    ),
    why: 'a registry host, which belongs in the npm configuration of the user',
  },
];

/** Returns `file:line: reason` for each banned text. */
export function bannedTexts(file: string, text: string): string[] {
  return text
    .split('\n')
    .flatMap((line, at) =>
      bans
        .filter(({ pattern }) => pattern.test(line))
        .map(({ why }) => `${file}:${at + 1}: ${why}: ${line.trim()}`),
    );
}
