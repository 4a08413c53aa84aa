/**
 * What the webhook gets in each failure, ordinary wait, and stall that looks like a wait. A change to
 * the alerts must show its effect on every row.
 */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { seedsToRun } from '../../../test/support/seeds.ts';
import { scenarios } from './support/scoreboard/scenarios.ts';
import { startScene } from './support/scoreboard/scene.ts';

/**
 * The columns are the scenario, the number of resolutions, what the hosts run in the end, and the
 * alerts. An alert without a time comes within three hours. `(!)` marks a documented limitation.
 *
 * Skipping time replaces the coordinator, which is why a lasting stall is repeated on later days.
 */
const table = `
# The main cases, which also run outside of CI
tight disks and a broken package                                |  3 | 4 v1; nginx=2 blocked          | 2 failed, 1 version blocked
three outages in a day, another host holds a package            |  3 | 4 v1                           | 1 cannot tell, 3 stands still
monthly window                                                  |  0 | 3 v2                           | none
canary group is 25 hours late                                   |  0 | 4 v2                           | none

# Failures
bad kernel, repaired and then fixed                             |  2 | 3 v3; v2 blocked               | 1 failed, 1 version blocked
bad kernel, fallback and then fixed                             |  2 | 3 v3; v2 blocked               | 1 failed, 1 version blocked
bad kernel, ignored for two weeks                               |  0 | 2 v1, 1 v2; v2 blocked         | 1 failed, 1 version blocked, 3 long wait @7d, 3 long wait @14d
bad kernel, the canary never returns                            |  0 | 3 v1; v2 blocked               | 1 overdue, 1 version blocked
bad kernel, blocked by the third failure                        |  0 | 2 v1, 3 v2; v2 blocked         | 3 failed, 1 breaker open, 1 version blocked
bad kernel, a second group fails later                          |  0 | 2 v1, 2 v2; v2 blocked         | 2 failed, 1 version blocked
bad kernel, removed after a fallback                            |  0 | 3 v1; v2 blocked               | 1 failed, 1 version blocked
bad kernel, the sender dies                                     |  2 | 4 v1; v2 blocked               | 1 failed, 1 version blocked
bad deploy, then a good one                                     |  1 | 3 v1                           | 1 failed
brief failure                                                   |  1 | 2 v1, 1 v2                     | 1 failed
brief failure, the receiver is down                             |  1 | 2 v1, 1 v2                     | 1 cannot tell, 1 failed
quarantine after repeated reboots                               |  0 | 3 v1                           | 1 quarantined
drain that keeps failing                                        |  0 | 3 v1                           | 1 given back

# Outages
three outages on three days, another host holds a package       |  3 | 4 v1                           | 1 cannot tell, 1 stands still, 1 stands still @25h, 1 stands still @50h
three outages in a day, the host holds a package                |  0 | 3 v1                           | 4 cannot tell
three outages on three days, the host holds a package           |  0 | 3 v1                           | 2 cannot tell, 1 cannot tell @25h, 1 cannot tell @50h
three outages in a day, the kernel is blocked                   |  3 | 3 v1, 2 v2; v2 blocked         | 1 failed, 1 version blocked, 3 cannot tell
three outages in a day, the host skips a blocked package        |  4 | 3 v1; nginx=2 blocked          | 1 failed, 1 version blocked, 3 cannot tell
three outages in a day, the canary group is empty (!)           |  0 | 2 v1, 1 v2                     | 3 stands still
outage stalls a group, which is paused within seconds           |  0 | 3 v1                           | 1 stands still
one outage                                                      |  1 | 3 v1                           | 1 cannot tell
outage, and the host returns unhealthy                          |  0 | 3 v1                           | 1 cannot tell
outage while coordinators change                                |  1 | 3 v1, 1 v2                     | 1 stands still
outage while the store is away                                  |  2 | 3 v1                           | 1 cannot tell, 1 stands still
outage stalls a group, which is then paused                     |  0 | 3 v1                           | 1 stands still
outage stalls a group, and a second one follows                 |  0 | 3 v1, 1 v2                     | 2 stands still
outage of the last waiting host                                 |  0 | 1 v1, 2 v2                     | 1 stands still, 1 stands still @56h, 1 long wait @8d
outage of 30 hosts, which return in two batches                 | 10 | 32 v1                          | 10 cannot tell
power cut after a rollout, then a new host (!)                  |  2 | 4 v2                           | 2 version blocked
restored store                                                  |  1 | 2 v1, 1 v2                     | 1 stands still

# Windows
monthly window, a deploy and a restart                          |  0 | 3 v2                           | none
monthly window of the fleet                                     |  0 | 3 v2                           | none
monthly window, used in its last minutes                        |  0 | 1 v2                           | none
monthly window, opened early                                    |  0 | 3 v2                           | none
monthly window, opened for the default hour                     |  0 | 3 v2                           | none
monthly window, opened too briefly                              |  2 | 3 v2                           | 2 long wait @8d, 2 long wait @14d, 2 long wait @21d
monthly window, opened for two weeks in vain                    |  0 | 4 v1                           | 3 long wait @7d, 3 long wait @14d
monthly window, an urgent reboot                                |  0 | 2 v1, 1 v2                     | none
monthly window, an urgent reboot that never happens (!)         |  0 | 4 v1                           | none
monthly window, a condition fails throughout                    |  0 | 3 v1                           | 1 stands still @25d, 3 long wait @25d, 3 long wait @28d
weekly window, a condition fails in the first                   |  4 | 3 v2                           | 1 stands still @50h, 3 long wait @9d
monthly window, a halted rollout                                |  0 | 2 v1, 1 v2                     | 1 failed @25d, 1 breaker open @25d, 2 long wait @34d
monthly window, a blocked package                               |  1 | 4 v1; nginx=2 blocked          | 1 failed, 1 version blocked, 2 long wait @7d, 2 long wait @14d
monthly window, dropped (!)                                     |  3 | 3 v2                           | 3 long wait @14d
monthly window, moved again and again                           |  0 | 3 v1                           | 3 long wait @33d
monthly window, missed and then moved                           |  3 | 3 v1                           | 3 long wait @10d
monthly window, under a blackout                                |  0 | 3 v1                           | 3 long wait @7d, 3 long wait @14d
monthly window, a paused host                                   |  0 | 1 v1, 2 v2                     | 1 long wait @7d, 1 long wait @14d, 1 long wait @21d, 1 long wait @28d
monthly window, a paused group                                  |  0 | 3 v1                           | 3 long wait @7d, 3 long wait @14d, 3 long wait @21d, 3 long wait @28d
monthly window, a paused fleet                                  |  0 | 3 v1                           | 3 long wait @7d, 3 long wait @14d, 3 long wait @21d, 3 long wait @28d
monthly window, a paused version                                |  0 | 3 v1                           | 3 long wait @7d, 3 long wait @14d, 3 long wait @21d, 3 long wait @28d
monthly window, a brief pause                                   |  0 | 3 v2                           | none
monthly window, paused just before it                           |  0 | 3 v1                           | 3 long wait @25d
monthly window, a blocked version                               |  0 | 4 v1, 1 v2; v2 blocked         | 1 failed, 1 version blocked, 4 long wait @7d, 4 long wait @14d
monthly window, a host is down                                  |  0 | 3 v1                           | 1 stands still @7d, 1 stands still @14d, 1 stands still @21d, 1 stands still @25d, 3 long wait @25d, 3 long wait @28d, 1 stands still @28d
monthly window, a host is in use                                |  0 | 1 v1, 2 v2                     | 1 cannot tell @14d, 1 long wait @25d, 1 long wait @28d
monthly window, too short (!)                                   |  0 | 2 v1, 1 v2                     | 2 long wait @25d, 2 long wait @28d
monthly window, shorter than the canary period (!)              |  0 | 2 v1, 1 v2                     | 2 long wait @25d, 2 long wait @28d
monthly window, a paused canary group                           |  0 | 4 v1                           | 1 long wait @7d, 1 long wait @14d, 1 long wait @21d, 3 long wait @25d, 4 long wait @28d
monthly window, before the canary group's (!)                   |  0 | 4 v1                           | 3 long wait @25d, 3 long wait @28d
monthly window, after the canary group's                        |  0 | 4 v2                           | none
monthly window of the canary group only (!)                     |  3 | 4 v2                           | 3 long wait @7d, 3 long wait @14d, 3 long wait @25d
long blackout                                                   |  0 | 3 v2                           | none
long blackout, then no progress (!)                             |  0 | 2 v1, 1 v2                     | 2 long wait @27d
weekly window                                                   |  0 | 3 v2                           | none
one-hour window, the default canary                             |  0 | 3 v2                           | none
one-hour window, an only host a day before the others           |  0 | 3 v2                           | none
weekly window, missed                                           |  0 | 3 v1                           | 3 long wait @7d, 3 long wait @14d
window that never opens                                         |  0 | 3 v1                           | 1 stands still @56h, 3 long wait @14d, 1 stands still @14d
window that opens in a year                                     |  0 | 3 v1                           | 3 long wait @7d, 3 long wait @14d
no window, and a very long canary period                        |  0 | 2 v1, 1 v2                     | 2 long wait @7d, 2 long wait @14d

# Canary groups that get a kernel late
canary group is 40 minutes late                                 |  0 | 4 v2                           | none
canary group is late with a second kernel (!)                   |  1 | 3 v1, 1 v3                     | 1 stands still @80h
canary group is late, and the window passes (!)                 |  0 | 4 v1                           | 1 stands still @26d, 3 long wait @33d, 1 stands still @33d
kernel never arrives                                            |  0 | 4 v1                           | 1 stands still @37h, 1 stands still @72h
kernel never arrives, followers install it                      |  0 | 3 v1                           | 1 stands still @37h
kernel never arrives, followers install newer ones (!)          |  1 | 3 v1                           | 1 stands still @37h, 1 stands still @48h
kernel never arrives, followers install other packages (!)      |  1 | 3 curl=48                      | 2 stands still @48h
kernel never arrives, new hosts join                            |  0 | 10 v1                          | 1 stands still @37h, 1 stands still @48h, 1 stands still @72h
kernel never arrives, followers get newer ones                  |  0 | 4 v1                           | 1 stands still @37h, 1 stands still @48h, 1 stands still @72h
kernel never arrives, new hosts bring newer ones                |  0 | 7 v1                           | 1 stands still @42h, 1 stands still @68h, 1 stands still @94h
kernel never arrives, but another does                          |  0 | 3 v1, 1 v2-cloud               | 1 stands still @37h, 1 stands still @72h
kernel never arrives, a follower is down                        |  0 | 4 v1                           | 1 stands still, 1 stands still @35h, 1 stands still @72h
kernel never arrives, monthly window                            |  0 | 4 v1                           | 1 stands still @37h, 1 stands still @7d, 1 stands still @14d, 1 stands still @25d, 3 long wait @25d, 3 long wait @28d, 1 stands still @28d
kernel never arrives, a follower has no target (!)              |  1 | 4 v1                           | 1 stands still, 1 stands still @37h
canary group is paused                                          |  0 | 4 v1                           | 1 stands still @37h
canary group has skipped the kernel                             |  0 | 3 v1, 1 v3                     | 1 stands still @37h
canary group is down                                            |  1 | 4 v1                           | 1 cannot tell, 1 stands still @37h
canary group is empty                                           |  0 | 3 v1                           | 1 stands still, 1 stands still @35h, 1 stands still @72h
canary group is empty, coordinators change after two days       |  0 | 3 v1                           | 1 stands still, 1 stands still @48h

# Canary periods
crashing canary, which then recovers                            |  1 | 3 v2                           | 1 stands still
crashing canary that nobody waits for                           |  0 | 2 v1, 1 v2                     | 1 stands still
crashing canary that joined with the kernel (!)                 |  0 | 3 v1, 1 v2                     | none
crashing canary that joined, with deploys (!)                   |  0 | 3 v1, 1 v2                     | none
crashing canary that joined, after a week                       |  0 | 3 v1, 1 v2                     | 3 long wait @7d
crashing canary that was booted by hand (!)                     |  0 | 2 v1, 1 v2                     | none
healthy canary that was booted by hand                          |  0 | 2 v1, 1 v2                     | none
healthy canary with a weekly window                             |  0 | 4 v2                           | none
healthy canary with a two-day period                            |  0 | 3 v2                           | none
healthy canary after a pause                                    |  0 | 3 v2                           | none
healthy chain of canary groups                                  |  0 | 5 v2                           | none

# Disks
full disks on every host, freed and resumed                     |  3 | 3 v2                           | 2 failed, 2 cannot tell, 1 version blocked
full disks on both canaries (!)                                 |  1 | 4 v1; nginx=2 blocked          | 2 failed, 2 cannot tell, 1 version blocked
full disk on one canary, the other is tight                     |  0 | 3 nginx=2+openssl=9, 1 v1      | 1 failed, 1 cannot tell
full disk on one canary, freed, and tight followers             |  1 | 4 nginx=2+openssl=9            | 1 failed, 1 cannot tell
full disk, freed, and another under a later update (!)          |  3 | 2 tzdata=2, 3 v1; postgres=3+1more blocked | 1 failed, 1 cannot tell, 1 failed @4d, 1 cannot tell @4d, 1 version blocked @4d
full disk at the head of a queue with tight ones                |  0 | 4 nginx=2, 1 v1                | 1 failed, 1 cannot tell
full disk in the group that tests for another group's only host |  0 | 2 nginx=2, 1 v1                | 1 failed, 1 cannot tell

# Hosts whose batches of updates differ
differing batches, tight disks and a broken package             |  3 | 1 app-web-1=2, 1 app-web-3=2, 1 app-web-4=2, 1 v1; app-web-2=2+1more blocked | 2 failed, 1 version blocked
differing batches, five groups and a broken package             |  4 | 1 app-a-1=2, 1 app-b-1=2, 1 app-d-1=2, 1 app-e-1=2, 1 v1; app-c-1=2+1more blocked | 3 failed, 1 version blocked
differing batches, full disks, freed and resumed once           |  4 | 1 app-web-1=2, 1 app-web-2=2, 1 app-web-3=2 | 3 failed, 3 cannot tell, 1 version blocked
differing batches, two broken packages, and one is resumed      |  4 | 2 nginx=2, 2 v1; postgres=2+1more blocked | 2 failed, 2 version blocked

# Deliberate holds
three holds and two updates                                     |  0 | 3 curl=4                       | 3 cannot tell
twelve holds and two updates                                    |  0 | 12 curl=4                      | 10 cannot tell, 2 cannot tell @56h
twelve holds and an outage                                      |  0 | 12 v1                          | 11 cannot tell
a hold, and a mirror that keeps failing                         |  0 | 2 v1                           | 5 cannot tell
a hold is lifted after two updates                              |  1 | 2 curl=4                       | 2 cannot tell
a hold, and then the mirror is down                             |  0 | 2 v1                           | 3 cannot tell
a hold that begins during an outage, and two updates            |  2 | 2 curl=4                       | 4 cannot tell
`;

const rows = table
  .split('\n')
  .filter((line) => line !== '' && !line.startsWith('#'))
  .map((line) => line.split('|').map((cell) => cell.replace('(!)', '').trim()));

test('every scenario has one row', () => {
  assert.deepEqual(rows.map(([name]) => name).toSorted(), Object.keys(scenarios).toSorted());
});

for (const [name, resolved, outcome, alerts] of seedsToRun(rows, 4)) {
  test(`alerts and resolutions: ${name}`, async (t) => {
    const scene = await startScene(t, Number(process.env.SEED ?? 7));
    await scenarios[name](scene);
    const expected = [alerts === 'none' ? '' : alerts, Number(resolved), outcome];
    assert.deepEqual(await scene.score(), expected);
    const early = scene.heard.filter(
      ({ kind, isHostBroken }) => kind === 'resolved' && isHostBroken,
    );
    assert.deepEqual([early, scene.site.violations], [[], []]);
  });
}
