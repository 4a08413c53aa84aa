/** The manual's recipe for open-source nginx. Containers have no kernel, so a file stands in for its version. */
import assert from 'node:assert/strict';
import type { Fleet } from '../fleet.ts';
import { webProgram } from '../guest-system.ts';
import { messages } from '../init-and-join.ts';
import { behindNginx, sendMixedTraffic } from '../nginx-fleet.ts';
import { assertNoFailedRequest, type Scenario, untilNamed, untilPatched } from '../scenario.ts';

const [installed, running] = ['/etc/installed-kernel', '/run/kernel'];

const agentOptions = [
  // The scenario would time out if an agent waited for this timer.
  '--balancer-delay 30m',
  `-- --version-command 'cat ${running}' --target-command 'cat ${installed}'`,
  `--source 'command:! cmp -s ${installed} ${running}' --poll 3s --verify-within 20s`,
].join(' ');

/** On a `broken` kernel, the service responds with 500, which nginx would pass on to clients. */
const files = {
  [installed]: 'k1\n',
  [running]: 'k1\n',
  '/etc/tmpfiles.d/kernel.conf': `C ${running} - - - - ${installed}\n`,
  '/etc/systemd/system/web.service.d/kernel.conf': `[Service]
ExecStartPre=/bin/sh -c '! grep -q broken ${running} || sed -i "s/200 OK/500 Error/" ${webProgram}'
`,
};

function onAll(fleet: Fleet, script: string): Promise<string[]> {
  return fleet.during(Promise.all(fleet.guests.map((guest) => guest.run(script))));
}

export const nginxUpdates: Scenario = {
  name: 'behind-nginx',
  title: 'two good updates and a bad one behind nginx need no command and lose no request',
  guests: 3,
  ...behindNginx(agentOptions),
  async prepare({ guests }) {
    for (const guest of guests) {
      await guest.run('mkdir -p /etc/systemd/system/web.service.d');
      for (const [path, text] of Object.entries(files)) await guest.write(path, text);
    }
  },

  async play(fleet) {
    await fleet.order('groups', 'set', 'web', '--canary-for', '15s', '--soak', '3s');
    const earlier = messages.length;
    sendMixedTraffic(fleet);
    for (const boot of [2, 3]) {
      await onAll(fleet, `echo k${boot} >${installed}`);
      const allRebooted = () => fleet.guests.every(({ boots }) => boots.length === boot);
      await fleet.until(`all hosts run k${boot}`, allRebooted);
      await untilPatched(fleet);
      await fleet.untilAllAreUp();
    }

    await onAll(fleet, `echo k4-broken >${installed}`);
    await untilNamed(fleet, ['status'], 'resume --os-version k4-broken');
    await fleet.nginxHost?.run('systemctl restart lockstep-nginx');
    await fleet.hold('the broken host stays out of rotation after a poller restart', 20_000);

    assert.deepEqual((await onAll(fleet, `cat ${running}`)).sort(), ['k3', 'k3', 'k4-broken']);
    assert.equal(fleet.down.length, 1);
    assertNoFailedRequest(fleet);
    const kinds = messages.slice(earlier).map(({ kind }) => kind);
    assert.equal(kinds.filter((kind) => kind === 'version blocked').length, 1);
    fleet.print(`${fleet.down.length} broken host, ${kinds.length} messages: ${kinds.join(', ')}`);
  },
};
