/** Inner names that the packages of Lockstep share. They may change with any version. */
export * from './documents/document.ts';
export * from './documents/document-keys.ts';
export * from './documents/layers.ts';
export * from './documents/shape.ts';
