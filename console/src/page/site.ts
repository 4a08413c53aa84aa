/** Where the page is, and which cluster it belongs to. */

/** The address of the member that has served the page, with a slash at its end. */
export const pageBase = new URL('.', location.href).href;

/** A page under a subpath is behind a proxy, so it never connects to the members' own addresses. */
export const isBelowPath = pageBase !== `${location.origin}/`;

const [name = '', color = 'blue'] = (document.documentElement.dataset.label ?? '').split(':');

/** From `--console-label`. It came with the page, so it is undefined once another cluster has answered. */
export let clusterLabel = name === '' ? undefined : { name, color };

let firstClusterId: string | undefined;
export let isOtherCluster = false;

export function noteCluster(clusterId: string): void {
  firstClusterId ??= clusterId;
  isOtherCluster ||= clusterId !== firstClusterId;
  if (isOtherCluster) clusterLabel = undefined;
}
