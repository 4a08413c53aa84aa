// What `import ... from 'lockstep/client'` gives: all that a page or a service needs to follow keys
// and settings. The build also uses this file as the type declarations.
export * from '@lockstep/client';
export * from '@lockstep/config';
