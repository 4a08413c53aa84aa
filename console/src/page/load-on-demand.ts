/** @throws Error if the member that served the page does not respond. */
export function loadOnDemand(): Promise<typeof import('../on-demand.ts')> {
  return import('../on-demand.ts').catch(() => {
    throw new Error('a part of the page could not be loaded; reload it at a member that is up');
  });
}
