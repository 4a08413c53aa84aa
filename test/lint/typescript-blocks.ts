import { execFile } from 'node:child_process';
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { codeBlocks } from './documents.ts';
import { entryPoints } from './import-rules.ts';
import { root } from './sources.ts';

const run = promisify(execFile);

/**
 * Type-checks the `ts` blocks of pages against the sources. Returns `page:line: error` for each
 * error.
 */
export async function typeErrors(pages: ReadonlyMap<string, string>): Promise<string[]> {
  const cache = join(root, 'node_modules/.cache');
  mkdirSync(cache, { recursive: true });
  // Below node_modules, so that the blocks can import the dependencies.
  const folder = mkdtempSync(join(cache, 'typescript-blocks-'));
  try {
    const places = new Map<string, { readonly page: string; readonly line: number }>();
    for (const [page, text] of pages) {
      for (const { language, code, line } of codeBlocks(text)) {
        if (language !== 'ts') continue;
        const name = `block-${places.size}.ts`;
        places.set(name, { page, line });
        writeFileSync(join(folder, name), code);
      }
    }
    writeFileSync(join(folder, 'tsconfig.json'), JSON.stringify(configOf([...places.keys()])));
    const tsc = join(root, 'node_modules/typescript/bin/tsc');
    const output = await run(process.execPath, [tsc, '-p', folder, '--pretty', 'false'], {
      cwd: folder,
    }).then(
      () => '',
      (error: { readonly stdout: string }) => error.stdout,
    );
    return output
      .trim()
      .split('\n')
      .filter((line) => line !== '')
      .map((line) =>
        line.replace(/^(block-\d+\.ts)\((\d+),\d+\)/, (_, name: string, at: string) => {
          const place = places.get(name);
          return `${place?.page}:${(place?.line ?? 0) + Number(at)}`;
        }),
      );
  } finally {
    rmSync(folder, { recursive: true });
  }
}

/** What `tsc --init` writes. */
const newProject = {
  module: 'nodenext',
  target: 'esnext',
  noUncheckedIndexedAccess: true,
  exactOptionalPropertyTypes: true,
  strict: true,
  jsx: 'react-jsx',
  verbatimModuleSyntax: true,
  isolatedModules: true,
  noUncheckedSideEffectImports: true,
  moduleDetection: 'force',
  skipLibCheck: true,
};

function configOf(files: readonly string[]): object {
  const combined = [
    ['lockstep', 'packaging/front-door.ts'],
    ['lockstep/client', 'packaging/client-entry.ts'],
  ] as const;
  const paths = [...entryPoints, ...combined]
    .filter(([specifier]) => /^@?lockstep(\/|$)/.test(specifier))
    .map(([specifier, source]) => [specifier, [join(root, source)]]);
  return {
    extends: join(root, 'test/tsconfig.json'),
    compilerOptions: {
      ...newProject,
      rootDir: '/',
      paths: Object.fromEntries(paths),
      typeRoots: [join(root, 'node_modules/@types')],
      // An example may declare a value only to show its type.
      noUnusedLocals: false,
    },
    files,
    include: [],
    exclude: [],
  };
}
