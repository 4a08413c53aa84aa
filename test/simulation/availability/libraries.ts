import { fileURLToPath } from 'node:url';
import { build } from 'esbuild';
import type { Version } from '../../support/versions.ts';

export interface Libraries extends Pick<Version, 'client' | 'locks' | 'election'> {
  /** A browser cannot send pings, and does not see those of the member. */
  readonly isBrowser?: boolean;
}

let bundled: Promise<Libraries> | undefined;

/** Returns the libraries as a bundler builds them for a web page. */
export function browserLibraries(): Promise<Libraries> {
  bundled ??= bundle();
  return bundled;
}

async function bundle(): Promise<Libraries> {
  const contents = ['client', 'locks', 'election']
    .map((name) => `export * as ${name} from '@lockstep/${name}';`)
    .join('\n');
  const { outputFiles } = await build({
    stdin: { contents, resolveDir: fileURLToPath(new URL('.', import.meta.url)) },
    bundle: true,
    write: false,
    platform: 'browser',
    target: 'es2022',
    conditions: ['lockstep-source'],
    globalName: 'libraries',
  });
  return { ...new Function(`${outputFiles[0]?.text}; return libraries;`)(), isBrowser: true };
}
