// esbuild puts a file into the first load if the page can reach it through any import, even an
// unused re-export. Importing each name of the client from the file that declares it keeps code
// that only lazy chunks use, such as sessions, out.
import { readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';

const root = fileURLToPath(new URL('..', import.meta.url));
const originsByPackage = {
  '@lockstep/client': originsOf(join(root, 'client/src/index.ts')),
  '@lockstep/client/internal': originsOf(join(root, 'client/src/internal.ts')),
  '@lockstep/config/internal': originsOf(join(root, 'recipes/config/src/internal.ts')),
};

/**
 * Rewrites a module's imports of the client. A name of unknown origin is still imported from the
 * package.
 */
export function withDirectImports(source) {
  const clientImport =
    /^import \{([^}]*)\} from '(@lockstep\/(?:client|client\/internal|config\/internal))';/gm;
  return source.replace(clientImport, (_, list, from) =>
    valuesIn(list)
      .map(
        (name) =>
          `import { ${name} } from ${JSON.stringify(originsByPackage[from].get(name) ?? from)};`,
      )
      .join(''),
  );
}

/** Maps the values that a module exports to the files that they come from. */
function originsOf(file) {
  const source = readFileSync(file, 'utf8');
  const declared = source.matchAll(/^export (?:async )?(?:function\*?|const|class) (\w+)/gm);
  const origins = new Map([...declared].map(([, name]) => [name, file]));
  for (const [, list, path] of source.matchAll(/^export (?:\*|\{([^}]*)\}) from '(\.[^']+)';/gm)) {
    const target = join(dirname(file), path);
    const found =
      list === undefined ? originsOf(target) : valuesIn(list).map((name) => [name, target]);
    for (const [name, origin] of found) origins.set(name, origin);
  }
  return origins;
}

function valuesIn(list) {
  const items = list.split(',').map((item) => item.trim());
  return items.filter((item) => item !== '' && !item.startsWith('type '));
}
