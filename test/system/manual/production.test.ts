import assert from 'node:assert/strict';
import { once } from 'node:events';
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { get } from 'node:https';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { type TestContext, test } from 'node:test';
import { parse } from 'yaml';
import { freePortRun } from '../../support/network/ports.ts';
import { temporaryDirectory, until } from '../../support/processes/processes.ts';
import { blocksOf } from './blocks.ts';
import { Machine } from './machine.ts';
import { assertShown, linesOf } from './output.ts';

/** `test/system/console/tls.test.ts` runs the block for the laptop. */
const blocks = blocksOf('docs/operate/production.md').filter(
  ({ code }) => !code.startsWith('# On your laptop'),
);

/** Types a block. The commands that set up a member must be its last lines. */
async function typeBlock(
  machine: Machine,
  hosts: readonly Machine[],
  code: string,
): Promise<string> {
  const [before = '', ...setUp] = code.split(/^(?=lockstep member (?:init|invite))/m);
  const addressOf = ({ address }: Machine) => machine.translate(`${address}:2379`);
  let output = await machine.type(before);
  for (const line of setUp.map((one) => one.trim())) {
    if (line === 'lockstep member init') {
      output = linesOf(await machine.host.memberInit(addressOf(machine)));
      continue;
    }
    const [, address] =
      /^lockstep member invite (\S+) \| ssh root@\1 lockstep member join -$/.exec(line) ?? [];
    const invited = hosts.find((host) => host.address === address) ?? assert.fail(line);
    const { invitation } = await machine.host.invite(addressOf(invited));
    output = linesOf(await invited.host.memberJoin(invitation));
  }
  return output;
}

/**
 * Types each block on the machines that its first line names, and compares its output with the
 * page.
 */
async function typePage(admin: Machine, hosts: readonly Machine[], page = blocks): Promise<void> {
  const places = new Map([
    ['# On all four machines', [...hosts, admin]],
    ['# On the admin host', [admin]],
    ['# On a, b and c', hosts],
    ['# On a', hosts.slice(0, 1)],
    ['# On b', hosts.slice(1, 2)],
  ]);
  for (const [at, { language, code }] of page.entries()) {
    if (language !== 'console') continue;
    const machines = places.get(code.split('\n')[0]) ?? assert.fail(`no machine for ${code}`);
    const type = () =>
      Promise.all(
        machines.map((machine, host) => {
          const own = `name=${'abc'[host]} address=10.0.0.${host + 1}`;
          return typeBlock(machine, hosts, code.replace('name=a address=10.0.0.1', own));
        }),
      );
    const printed = async () => asInPage((await type()).join(''), admin);
    const next = page[at + 1];
    if (next?.language !== 'output') await type();
    // A reader repeats a look at the cluster until its members have found each other.
    else if (/lockstep (health|get)/.test(code))
      await until(code, async () => {
        assertShown(await printed(), next.code);
        return true;
      });
    else assertShown(await printed(), next.code);
  }
}

/** Replaces what differs from run to run. */
function asInPage(output: string, admin: Machine): string {
  return output
    .replaceAll(admin.folder, '')
    .replace(/[\d.]+ k?B, hash [\da-f]{8}/, '1.2 kB, hash 5f3a9c1e');
}

/** Runs the job of the crontab as cron does: without the variables of a shell. */
async function assertCronSavesBackup(admin: Machine): Promise<void> {
  const file = join(admin.folder, 'etc/cron.d/lockstep-backup');
  assert.doesNotMatch(readFileSync(file, 'utf8'), /PASSWORD/, 'everybody can read this file');
  const backups = () => readdirSync(join(admin.folder, 'srv/backups')).sort();
  const before = backups();
  assert.equal(before.length, 1);
  const job = readFileSync(file, 'utf8').replace(/^0 \* \* \* \* +root +/m, '');
  // Backups are named by the second, so two in the same second would collide.
  const second = () => Math.floor(Date.now() / 1_000);
  const lastBackup = second();
  await until('the next second has begun', () => second() > lastBackup);
  const cron = admin.start(job);
  assert.equal(await cron.exit, '0', cron.describe());
  assert.equal(backups().length, 2);
  assert.match(readFileSync(join(admin.folder, 'syslog'), 'utf8'), /^Saved revision/);
}

async function assertPrometheusFindsMembers(admin: Machine): Promise<void> {
  const config = blocks.find(({ language }) => language === 'yaml')?.code ?? '';
  const { rule_files, scrape_configs } = parse(admin.translate(config));
  assert.ok(existsSync(rule_files[0]), rule_files[0]);
  const [{ scheme, tls_config, static_configs }] = scrape_configs;
  const { targets } = static_configs[0];
  assert.equal(new Set(targets).size, 3);
  for (const target of targets) {
    const request = get(`${scheme}://${target}/metrics`, { ca: readFileSync(tls_config.ca_file) });
    const [response] = await once(request, 'response');
    assert.match(await text(response), /^etcd_server_has_leader 1$/m);
  }
}

/** Types the steps of the page on backups, and repeats the last two for c. */
async function assertRestoreWorks(admin: Machine, hosts: readonly Machine[]): Promise<void> {
  const steps = blocksOf('docs/operate/backup.md').filter(({ code }) => code.startsWith('# On '));
  await admin.type(
    'lockstep snapshot save backup.snap; scp backup.snap root@10.0.0.1:/; lockstep put shop/color red',
  );
  const voters = (count: number) =>
    until(
      `${count} members vote`,
      async () => (await admin.type('lockstep member list')).match(/voter/g)?.length === count,
    );
  await typePage(admin, hosts, steps);
  await voters(2);
  const [add, start] = steps.slice(-2);
  await admin.type(add.code.replace('add b', 'add c').replace('10.0.0.2', '10.0.0.3'));
  await hosts[2].type(start.code);
  await voters(3);
  assert.match(await admin.type('lockstep get shop/color --endpoints 10.0.0.3:2379'), /blue/);
}

async function fourMachines(t: TestContext): Promise<{ admin: Machine; hosts: Machine[] }> {
  const [network, firstPort] = [temporaryDirectory(), await freePortRun(2)];
  const machine = (number: number) => new Machine(t, network, `10.0.0.${number}`, firstPort);
  return { admin: machine(4), hosts: [1, 2, 3].map(machine) };
}

test('the recipe for an own CA leads to three members with TLS and users', async (t) => {
  const { admin, hosts } = await fourMachines(t);
  const recipe = blocksOf('docs/operate/security.md').filter(({ code }) =>
    code.startsWith('# On '),
  );
  await typePage(admin, hosts, [...blocks.slice(0, 1), ...recipe]);
  assert.equal((await admin.type('lockstep member list')).match(/voter/g)?.length, 3);
  await assert.rejects(admin.type('LOCKSTEP_CACERT= lockstep get a'), /TLS/);
  await assert.rejects(
    admin.type('LOCKSTEP_USER= LOCKSTEP_PASSWORD= lockstep get a'),
    /user name is empty/,
  );
  await admin.type(blocks.find(({ code }) => code.includes('cron.d')).code);
  await assertCronSavesBackup(admin);
});

test('the page for production leads to three members with TLS, users, backups and metrics', async (t) => {
  const { admin, hosts } = await fourMachines(t);
  await typePage(admin, hosts);

  const read = (variables: string) => admin.type(`${variables} lockstep get secret`);
  await read('');
  await assert.rejects(read('LOCKSTEP_CACERT='), /TLS/);
  await assert.rejects(read('LOCKSTEP_USER= LOCKSTEP_PASSWORD='), /user name is empty/);
  await assert.rejects(
    read('LOCKSTEP_USER=shop LOCKSTEP_PASSWORD=$(cat shop.password)'),
    /permission denied/,
  );
  await assertCronSavesBackup(admin);
  await assertPrometheusFindsMembers(admin);
  await assertRestoreWorks(admin, hosts);
});
