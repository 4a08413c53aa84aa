/** The network of a scene, with the addresses of the manual. Call these functions only in a network namespace of the scene. */
import { run } from '../../support/installed-package.ts';

/** The address of the store and of HAProxy, which run outside of the guests. */
export const outside = '10.0.0.1';

export const secondBalancer = '10.0.0.2';

const ip = (words: string) => run('ip', words.split(' '));

export async function addBridge(): Promise<void> {
  await ip('link set lo up');
  // Without an address of its own, a bridge changes its address with its ports.
  await ip('link add name guests address 52:54:00:00:00:01 type bridge');
  for (const address of [outside, secondBalancer]) await ip(`address add ${address}/16 dev guests`);
  await ip('link set guests up');
}

/** Returns the name of a new port of the bridge. */
export async function addTap(number: number): Promise<string> {
  const name = `tap${number}`;
  await ip(`tuntap add ${name} mode tap`);
  await ip(`link set ${name} master guests up`);
  return name;
}

export async function removeTap(name: string): Promise<void> {
  await ip(`link delete ${name}`);
}
