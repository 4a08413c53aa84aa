/** What a scenario is, and the steps that several scenarios share. */
import assert from 'node:assert/strict';
import { wholeUpdate } from './debian.ts';
import type { Fleet, FleetSetUp } from './fleet.ts';
import type { Guest } from './guest.ts';
import { packageUnderTest } from './guest-system.ts';

export interface Scenario extends FleetSetUp {
  /** Selects the scenario on the command line. */
  readonly name: string;
  /** The behavior that the scenario expects. */
  readonly title: string;
  /** By default, the guests begin with the package under test installed. */
  readonly beginsWith?: 'the latest release' | 'no package';
  /** Set if the guests get their updates from dnf instead of apt. Containers only. */
  readonly usesDnf?: true;
  /** Set if the scenario needs programs that the release check does not install. */
  readonly onlyByName?: true;
  /**
   * Returns the reason this machine cannot run the scenario, if it needs more than its platform.
   */
  whyUnavailable?(): string | undefined;
  /**
   * Begins when all hosts are up, under requests, and with the rule that at most one host is down.
   */
  play(fleet: Fleet): Promise<void>;
}

/**
 * An agent looks for updates once a minute. After this time, it has seen an update and could have
 * drained its host.
 */
export const reactionMs = 90_000;

/** An agent that installs updates waits this long after another program has used apt. */
const quietMs = 2 * 60_000;

/** The time for an installation, a reboot and a fall-back. */
export const longMs = 12 * 60_000;

/** The time in which one host must get its slot and reboot. */
const turnMsMax = 5 * 60_000;

/** Installs the update that requires a reboot: in a virtual machine, the new kernel. */
export async function installUpdate(fleet: Fleet, guest: Guest): Promise<void> {
  await fleet.during(guest.runAsService(`dpkg -i ${wholeUpdate}`));
}

/** Installs the package anew and restarts the agent, on one host after another. */
export async function upgradeAgents(fleet: Fleet): Promise<void> {
  for (const guest of fleet.guests) {
    await fleet.during(guest.runAsService(`dpkg -i ${packageUnderTest}`));
    await fleet.during(guest.run('systemctl restart lockstep-reboot-agent'));
    await fleet.hold(`${guest.name} has a new agent`, 10_000);
    await fleet.untilAllAreUp();
  }
  assertNoFailedRequest(fleet);
}

/** Requires that the guest serves and does not reboot. Returns a function that lifts this rule. */
export function keepInService(fleet: Fleet, guest: Guest, when: string): () => void {
  return fleet.always(() => {
    assert.ok(fleet.serves(guest) && !guest.hasRebooted, `${guest.name} has left service ${when}`);
  });
}

export function untilRebooted(fleet: Fleet, guest: Guest): Promise<void> {
  return fleet.until(`${guest.name} has rebooted`, () => guest.boots.length > 1);
}

export function untilDone(fleet: Fleet, guest: Guest): Promise<void> {
  const isDone = async () => fleet.serves(guest) && (await fleet.stateOf(guest)) === 'done';
  return fleet.until(`${guest.name} is done, and serves`, isDone);
}

/** Resolves when the output of `lockstep reboot` with these words contains the text. */
export function untilNamed(fleet: Fleet, words: readonly string[], text: string): Promise<void> {
  const isNamed = async () => (await fleet.ask(...words)).output.includes(text);
  return fleet.until(`"${words.join(' ')}" names ${text}`, isNamed, quietMs + 2 * reactionMs);
}

export function untilPatched(fleet: Fleet): Promise<void> {
  return fleet.until('"patched" exits with 0', async () => (await fleet.ask('patched')).code === 0);
}

/** Ends the runbook for an urgent fix, and prints how long the fix has taken. */
export async function untilProven(fleet: Fleet, fix: string, publishedAt: number): Promise<void> {
  const isProven = async () => (await fleet.ask('patched', '--package', fix)).code === 0;
  await fleet.until(`${fix} is proven`, isProven, longMs);
  const [provenAt, { output }] = [Date.now(), await fleet.ask('patched', '--package', fix)];
  const seconds = (ms: number): string => (ms / 1_000).toFixed(1);
  fleet.print(
    `${output}\nproven after ${seconds(provenAt - publishedAt)} s; asking takes ${seconds(Date.now() - provenAt)} s`,
  );
}

export async function assertUnproven(fleet: Fleet, fix: string, why: RegExp): Promise<void> {
  const { code, output } = await fleet.ask('patched', '--package', fix);
  assert.match(output, why);
  assert.equal(code, 5);
}

/** Waits for the end of a rollout, and fails as soon as anything is blocked. */
export function assertPatchedWithoutBlock(fleet: Fleet): Promise<void> {
  const isPatched = async (): Promise<boolean> => {
    assert.doesNotMatch(await fleet.order('history', '--output', 'json'), /"version blocked"/);
    return (await fleet.ask('patched')).code === 0;
  };
  return fleet.until('all hosts are patched, and nothing was blocked', isPatched, longMs);
}

/**
 * Waits until the kernel is stopped, and each host serves on the old kernel and asks for nothing.
 */
export async function untilFallenBack(fleet: Fleet, kernel: string): Promise<void> {
  const isStopped = async (): Promise<boolean> =>
    (await fleet.ask('status')).output.includes(`kernel ${kernel} is installed but blocked`);
  await fleet.until(`${kernel} is stopped`, isStopped, longMs);
  const allRest = async (): Promise<boolean> => {
    // The store's host may be rebooting.
    const hosts = await fleet.hosts().catch(() => []);
    const resting = hosts.filter(({ state, grant }) => state !== 'waiting' && grant === undefined);
    return fleet.down.length === 0 && resting.length === fleet.guests.length;
  };
  await fleet.until('all hosts serve, and none waits', allRest, longMs);
  for (const guest of fleet.guests) assert.equal(await guest.run('uname -r'), fleet.versions.old);
}

/** Returns how often the consoles of all guests have shown this text. */
export function timesShown({ guests }: Fleet, text: string): number {
  return guests.reduce((sum, guest) => sum + guest.timesShown(text), 0);
}

/**
 * Requires that the guest has rebooted exactly once, runs this version, and has no unfinished
 * package.
 */
export async function assertRebootedInto(guest: Guest, version: string): Promise<void> {
  assert.equal(guest.boots.length, 2, `the boots of ${guest.name}`);
  assert.equal(guest.boots[1]?.version, version);
  assert.equal(await guest.run('dpkg --audit'), '');
}

export function assertNoFailedRequest({ requests }: Fleet): void {
  assert.ok(requests.count > 0, 'no request was sent');
  assert.deepEqual(requests.failures, []);
}

/**
 * Waits for the end of a rollout, and requires that it has brought the update without a failed
 * request.
 */
export async function assertUpdated(fleet: Fleet): Promise<void> {
  const allRebooted = () => fleet.guests.every(({ boots }) => boots.length > 1);
  await fleet.until('all hosts have rebooted', allRebooted, fleet.guests.length * turnMsMax);
  for (const guest of fleet.guests) await untilDone(fleet, guest);
  await untilPatched(fleet);
  for (const guest of fleet.guests) await assertRebootedInto(guest, fleet.versions.new);
  assertNoFailedRequest(fleet);
}
