/** Internals shared between Lockstep's packages. They may change in any release. */

export * from './documents/assemble-document.ts';
export * from './documents/document.ts';
export { isInexact } from './documents/inexact-numbers.ts';
export * from './documents/layered-defaults.ts';
export { LayoutCache } from './documents/layout-cache.ts';
export * from './documents/program-state-keys.ts';
export * from './documents/type-metadata.ts';
export { TypoFinder } from './documents/typo-finder.ts';
export { wholeShape } from './documents/whole-shape.ts';
export * from './documents/yaml-scalars.ts';
export * from './live-document/folder-watch.ts';
