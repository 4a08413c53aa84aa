import { isPermitted } from '../runtime/deno-permissions-node.ts';

/**
 * An argument in NODE_OPTIONS. Double quotes protect spaces, and a backslash escapes inside them.
 */
const argument = /(?:"(?:\\.|[^"\\])*"|[^ "])+/g;
const preloadFlag = /^(?:-r|--require|--import|--(?:experimental[-_])?loader)(=|$)/;

/** Returns NODE_OPTIONS without the flags that run the application's code. */
export function stripPreloads(nodeOptions: string): string {
  const rest: string[] = nodeOptions.match(argument) ?? [];
  const kept: string[] = [];
  while (rest.length > 0) {
    const preload = preloadFlag.exec(rest[0]?.replaceAll('"', '') ?? '');
    const option = rest.splice(0, preload?.[1] === '' ? 2 : 1).join(' ');
    if (preload === null) kept.push(option);
  }
  return kept.join(' ');
}

/**
 * Hides the preloads while `start` creates a worker, which copies the environment. The worker's
 * `env` option is no alternative: with it, Node rejects process-wide flags such as
 * --use-openssl-ca.
 */
export function withoutPreloads<Started>(start: () => Started): Started {
  const isReadable = isPermitted({ name: 'env', variable: 'NODE_OPTIONS' });
  const nodeOptions = isReadable ? process.env.NODE_OPTIONS : undefined;
  if (nodeOptions === undefined) return start();
  process.env.NODE_OPTIONS = stripPreloads(nodeOptions);
  try {
    return start();
  } finally {
    process.env.NODE_OPTIONS = nodeOptions;
  }
}
