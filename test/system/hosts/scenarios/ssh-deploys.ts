/** Deploys through sshd that an operator cancels, or follows with a fix. */
import assert from 'node:assert/strict';
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { Program } from '../../../support/processes/processes.ts';
import { deployFleet, releasesOf, startLoad } from '../deploy-fleet.ts';
import type { Fleet } from '../fleet.ts';
import { assertNoFailedRequest, type Scenario } from '../scenario.ts';
import { setUpWorkstation } from '../workstation.ts';

/** One deploy on all hosts at once. */
class Pipeline {
  readonly #fleet: Fleet;
  readonly #clients: Program[];

  constructor(fleet: Fleet, home: string, release: string, terminal: '-T' | '-tt') {
    const executable = join(home, 'bin/ssh');
    const command = `lockstep reboot run -- /srv/deploy ${release}`;
    this.#fleet = fleet;
    this.#clients = fleet.guests.map(
      ({ name }) => new Program([terminal, `root@${name}`, command], { executable }),
    );
  }

  until(text: string): Promise<unknown> {
    const said = this.#clients.map((client) => client.said(new RegExp(text), 60_000));
    return this.#fleet.during(Promise.any(said));
  }

  cancel(): void {
    for (const client of this.#clients) client.kill('SIGINT');
  }

  async exitCodes(): Promise<(number | null)[]> {
    const exits = this.#clients.map(async (client) => (await client.ended(5 * 60_000)).code);
    return (await this.#fleet.during(Promise.all(exits))).toSorted();
  }
}

export const sshDeploys: Scenario = {
  name: 'ssh-deploys',
  title: 'a canceled deploy never starts, and one more deploy fixes a bad one',
  ...deployFleet('nginx'),
  whyUnavailable: () =>
    existsSync('/usr/bin/ssh')
      ? undefined
      : "there is no ssh; install Debian's package openssh-client",

  async play(fleet) {
    const home = await setUpWorkstation(fleet);
    const releases = async () => (await Promise.all(fleet.guests.map(releasesOf))).flat();
    const deployUntilDone = async (release: string): Promise<number> => {
      for (let attempts = 1; ; attempts++) {
        const codes = await new Pipeline(fleet, home, release, '-tt').exitCodes();
        fleet.print(`attempt ${attempts} to deploy ${release}: exit codes ${codes}`);
        if (codes.every((code) => code === 0) || attempts === 5) return attempts;
      }
    };
    await startLoad(fleet);

    const bad = new Pipeline(fleet, home, 'bad', '-tt');
    await bad.until('verifying this host');
    const attempts = await deployUntilDone('fix');

    for (const terminal of ['-tt', '-T'] as const) {
      const canceled = new Pipeline(fleet, home, `canceled${terminal}`, terminal);
      await canceled.until('draining');
      canceled.cancel();
      await fleet.hold(`the deploy with ssh ${terminal} was canceled`, 30_000);
      fleet.print(`${fleet.down.length} down; started so far: ${await releases()}`);
    }
    assert.deepEqual([attempts, await bad.exitCodes()], [1, [122, 125, 125]]);
    assert.deepEqual((await releases()).toSorted(), ['bad', 'fix', 'fix', 'fix']);
    await fleet.untilAllAreUp();
    assertNoFailedRequest(fleet);
  },
};
