const replacement = new URL('./gateway-clusters.ts', import.meta.url).href;

/** A hook of `node:module`. */
export async function resolve(specifier, context, next) {
  if (specifier === '@lockstep/server/testing') return next(replacement, context);
  return next(specifier, context);
}
