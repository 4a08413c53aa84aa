/**
 * The network of a scenario, with the addresses of the manual. Call these functions only in a
 * network namespace of the scenario.
 */
import { randomUUID } from 'node:crypto';
import { run } from '../../support/processes/installed-package.ts';

/** The address of the store and of HAProxy, which run outside of the guests. */
export const outside = '10.0.0.1';

export const secondBalancer = '10.0.0.2';

const ip = (words: string) => run('ip', words.split(' '));

/** The network namespaces of the containers, by their address. */
const namespaces = new Map<string, string>();

export async function addBridge(): Promise<void> {
  await ip('link set lo up');
  // Without an address of its own, a bridge changes its address with its ports.
  await ip('link add name guests address 52:54:00:00:00:01 type bridge');
  for (const address of [outside, secondBalancer]) await ip(`address add ${address}/16 dev guests`);
  await ip('link set guests up');
}

export function guestAddress(number: number): string {
  return `10.0.1.${number}`;
}

/** A replacement machine gets the same MAC address, so that no ARP entry goes stale. */
export function guestMac(number: number): string {
  return `52:54:00:00:01:${number.toString(16).padStart(2, '0')}`;
}

/** Adds a bridge port for a virtual machine, and returns its name. */
export async function addTap(number: number): Promise<string> {
  const port = portName(number);
  await ip(`tuntap add ${port} mode tap`);
  await ip(`link set ${port} master guests up`);
  return port;
}

/**
 * Connects a new network namespace for a container to the bridge, and returns the namespace's path.
 */
export async function addNamespace(number: number): Promise<string> {
  const name = randomUUID();
  const peer = `name eth0 address ${guestMac(number)} netns ${name}`;
  await ip(`netns add ${name}`);
  await ip(`link add ${portName(number)} up master guests type veth peer ${peer}`);
  await ip(`-netns ${name} address add ${guestAddress(number)}/16 dev eth0`);
  for (const device of ['lo', 'eth0']) await ip(`-netns ${name} link set ${device} up`);
  namespaces.set(guestAddress(number), name);
  return `/run/netns/${name}`;
}

/**
 * Drops the TCP packets of the container with this address that match a selector, such as
 * `dport 2380`. A container cannot configure its own network. Returns a function that removes the
 * rule.
 */
export async function dropPackets(
  address: string,
  selector: string,
): Promise<() => Promise<unknown>> {
  const rule = (command: string) =>
    ip(`-netns ${namespaces.get(address)} rule ${command} ipproto tcp ${selector} blackhole`);
  await rule('add');
  return () => rule('delete');
}

export async function removePort(number: number): Promise<void> {
  await ip(`link delete ${portName(number)}`);
}

function portName(number: number): string {
  return `guest${number}`;
}

/**
 * Adds or deletes a floating address on behalf of the container at `address`, and clears stale ARP
 * entries.
 */
export async function floatAddress(
  command: 'add' | 'delete',
  floating: string,
  address: string,
): Promise<void> {
  await ip(`-netns ${namespaces.get(address)} address ${command} ${floating}/32 dev eth0`);
  await ip(`neighbor flush to ${floating}`);
  for (const name of namespaces.values()) await ip(`-netns ${name} neighbor flush to ${floating}`);
}
