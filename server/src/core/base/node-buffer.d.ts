/** The core is compiled without Node's types. This declares the only part of Node that it uses. */
declare module 'node:buffer' {
  export const Buffer: {
    readonly prototype: {
      toString(this: Uint8Array, encoding: 'latin1', start: number, end: number): string;
      write(this: Uint8Array, text: string, at: number, length: number, encoding: 'latin1'): number;
    };
  };
}
