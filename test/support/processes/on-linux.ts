/** Returns the options of a test that other systems skip. @param what what only Linux has. */
export function onLinux(what: string): { readonly skip: string | false } {
  return { skip: process.platform !== 'linux' && `needs Linux, for ${what}` };
}
