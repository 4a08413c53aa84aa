/**
 * The framework that commands use, loaded on every start. Files that all commands import together
 * become one chunk of the bundle, which loads faster than many.
 */

export * from './arguments.ts';
export * from './command-path.ts';
export * from './context.ts';
export * from './default-endpoint.ts';
export * from './default-identity.ts';
export * from './define-command.ts';
export * from './failure.ts';
export * from './file-argument.ts';
export * from './io.ts';
export * from './operands.ts';
export * from './options.ts';
export * from './output/colors.ts';
export * from './output/columns.ts';
export * from './output/command-result.ts';
export * from './output/format.ts';
export * from './output/printable.ts';
export * from './password.ts';
export * from './prompt.ts';
export * from './tls-files.ts';
export * from './too-old.ts';
export * from './until-stopped.ts';
export * from './with-client.ts';
