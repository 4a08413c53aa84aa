/** The console's base URL, and the cluster that served it. */

/** The address of the member that has served the page, with a slash at its end. */
export const pageBase = new URL('.', location.href).href;

/**
 * Whether the page is served under a subpath. That implies a proxy, so the page never connects to
 * members directly.
 */
export const isUnderSubpath = pageBase !== `${location.origin}/`;

const [name = '', color = 'blue'] = (document.documentElement.dataset.label ?? '').split(':');

/**
 * The cluster's name and color from `--console-label`. They came with the page, so they are cleared
 * if a different cluster responds.
 */
export let clusterLabel = name === '' ? undefined : { name, color };

let firstClusterId: string | undefined;
export let isOtherCluster = false;

export function trackClusterId(clusterId: string): void {
  firstClusterId ??= clusterId;
  isOtherCluster ||= clusterId !== firstClusterId;
  if (isOtherCluster) clusterLabel = undefined;
}
