/**
 * Writes the stored data directories and snapshot file, and the output of the released command for them:
 *
 * npm run released:data
 *
 * Run it once per release, with etcd installed. It takes half an hour.
 */

import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { EtcdProcess } from '../../support/etcd/etcd-process.ts';
import { GatewayProcess } from '../../support/gateways/gateways.ts';
import { freePorts } from '../../support/network/ports.ts';
import {
  http,
  lockstep,
  Program,
  temporaryDirectory,
  until,
} from '../../support/processes/processes.ts';
import { MemberProcess, planMembers, RealCluster } from '../../support/processes/real-cluster.ts';
import { latestRelease } from '../releases.ts';
import { type Answer, commandLine, documentsIn, type Expected } from './answers.ts';
import { pack } from './archive.ts';
import { releasedCommand as command } from './latest.ts';
import { OwnProcesses } from './own-process.ts';
import {
  clusterQuestions,
  gatewayQuestions,
  jobQuestions,
  memberQuestions,
  newMemberQuestions,
  settingsQuestions,
  updateQuestions,
  userQuestions,
  watchQuestion,
} from './questions.ts';
import { lastKey, snapshotFile, users } from './stored-values.ts';
import { writeBackends } from './write-backends.ts';
import { writeCacheFiles } from './write-cache-files.ts';
import { writeCanaries } from './write-canaries.ts';
import { giveWay, removeMember, writeCluster } from './write-cluster.ts';
import { writeDnfFiles } from './write-dnf-files.ts';
import { writeFirstHost } from './write-first-host.ts';
import { writeFleet } from './write-fleet.ts';
import { writeHost } from './write-host.ts';
import { writeHostFacts } from './write-host-facts.ts';
import { writeIncidents } from './write-incidents.ts';
import { makeOnceCalls, writeKeys } from './write-keys.ts';
import { writePatching } from './write-patching.ts';
import {
  writeCommandRuns,
  writeElections,
  writeJobHistory,
  writeJobs,
  writeLocks,
  writeRendezvous,
  writeUnfinishedRuns,
} from './write-recipes.ts';
import { writeRuns } from './write-runs.ts';
import { compactsSoon, writeSettings } from './write-settings.ts';
import { eightDaysAgo, writeLongWait, writeUpdates } from './write-updates.ts';
import { writeEtcdUsers, writeUsers } from './write-users.ts';

const folder = fileURLToPath(new URL(latestRelease, import.meta.url));

/** Small, so that the data directory has several log segments and a snapshot. */
const flags = ['--wal-segment-bytes', '65536', '--snapshot-bytes-min', '131072'];

const asRoot = ['--user', `root:${users.root}`];

const outputMax = 16 * 1024 * 1024;

async function ask(
  address: string,
  args: readonly string[],
  login: readonly string[] = [],
): Promise<Answer> {
  const all = commandLine(args, address, login);
  const { code, stdout } = await lockstep(all, { command, outputMax });
  return { args, code, documents: documentsIn(stdout) };
}

async function watch(address: string, login?: readonly string[]): Promise<Answer> {
  const all = commandLine(watchQuestion, address, login);
  const watching = new Program(all, { command, outputMax });
  await watching.said(new RegExp(`"key":"${lastKey}".*\n`));
  watching.kill('SIGINT');
  const { code } = await watching.ended();
  return { args: watchQuestion, code, documents: documentsIn(watching.stdout) };
}

function save(name: string, expected: Expected): void {
  const file = join(folder, `${name}.json`);
  writeFileSync(file, JSON.stringify(expected));
  execFileSync('npx', ['biome', 'format', '--write', file]);
}

async function askAll(
  address: string,
  questions: readonly (readonly string[])[],
  login: readonly string[] = [],
): Promise<Answer[]> {
  const answers: Answer[] = [];
  for (const args of questions) answers.push(await ask(address, args, login));
  return answers;
}

async function saveSnapshot(
  address: string,
  name: string,
  login?: readonly string[],
): Promise<void> {
  const directory = temporaryDirectory();
  await ask(address, ['snapshot', 'save', join(directory, snapshotFile)], login);
  pack(directory, join(folder, `${name}.br`));
}

async function startAlone(more: readonly string[] = []): Promise<MemberProcess> {
  const cluster = new RealCluster(await planMembers(1, [...flags, ...more]));
  await cluster.start(command);
  return cluster.member(0);
}

async function writeMember(): Promise<void> {
  const member = await startAlone();
  await writeKeys(member.address);
  const processes = new OwnProcesses(member.address);
  await writeLocks(processes);
  await writeElections(processes);
  await writeJobs(processes);
  await writeJobHistory(processes);
  await writeCommandRuns(member.address);
  await writeRendezvous(processes);
  await writeFleet(processes);
  const onceCalls = await makeOnceCalls(member.address);
  await ask(member.address, ['put', lastKey, '']);
  processes.crashAll();
  await member.stop();
  member.start(command);
  await member.ready();
  await waitForCheckpoint(member.address);
  const answers = await askAll(member.address, memberQuestions);
  save('member', { answers: [...answers, await watch(member.address)], onceCalls });
  await saveSnapshot(member.address, 'snapshot');
  await member.stop();
  pack(member.plan.dataDir, join(folder, 'member.br'));
}

/**
 * Waits until the log has a checkpoint with the remaining TTLs of the leases, which a leader writes after five minutes,
 * and until no host waits for a timeout of five minutes, so that the output does not depend on the speed of a test.
 */
async function waitForCheckpoint(address: string): Promise<void> {
  const settledAt = Date.now() + 6 * 60_000;
  const isWritten = async (): Promise<boolean> => {
    const options = { method: 'POST', body: JSON.stringify({ id: '7' }) };
    const { ttl, grantedTtl } = JSON.parse(
      (await http(address, '/v1/lease.timeToLive', options)).body,
    );
    return ttl < grantedTtl - 303 && Date.now() > settledAt;
  };
  await until('the leases have a checkpoint', isWritten, { withinMs: 7 * 60_000 });
}

/** Writes the data directory of a member at cluster version 1 with only its first snapshot. */
async function writeNewMember(): Promise<void> {
  const member = await startAlone();
  await ask(member.address, ['put', lastKey, '']);
  save('new-member', { answers: await askAll(member.address, clusterQuestions), onceCalls: [] });
  await member.stop();
  pack(member.plan.dataDir, join(folder, 'new-member.br'));
}

/** Stores only the output, because the test starts a new member. */
async function writeOutput(): Promise<void> {
  const { address } = await startAlone();
  save('output', { answers: await askAll(address, newMemberQuestions), onceCalls: [] });
}

async function writeUserDirectory(): Promise<void> {
  const member = await startAlone();
  await writeUsers(member.address);
  save('users', { answers: await askAll(member.address, userQuestions, asRoot), onceCalls: [] });
  await member.stop();
  pack(member.plan.dataDir, join(folder, 'users.br'));
}

async function writeSettingsDirectory(): Promise<void> {
  const member = await startAlone(compactsSoon);
  await writeSettings(member.address);
  await member.stop();
  // No further compaction may change the answers.
  const again = new MemberProcess({ ...member.plan, flags, command });
  await again.run();
  save('settings', {
    answers: await askAll(again.address, settingsQuestions, asRoot),
    onceCalls: [],
  });
  await saveSnapshot(again.address, 'settings-snapshot', asRoot);
  await again.stop();
  pack(again.plan.dataDir, join(folder, 'settings.br'));
}

async function writeUpdatesDirectory(): Promise<void> {
  const [plan] = await planMembers(1, flags);
  assert.ok(plan !== undefined);
  const earlier = new MemberProcess({ ...plan, command, variables: eightDaysAgo });
  await earlier.run();
  await writeLongWait(new OwnProcesses(earlier.address));
  await earlier.stop();
  const member = new MemberProcess({ ...plan, command });
  await member.run();
  const processes = new OwnProcesses(member.address);
  await writeUpdates(processes);
  processes.crashAll();
  save('updates', { answers: await askAll(member.address, updateQuestions), onceCalls: [] });
  await member.stop();
  pack(plan.dataDir, join(folder, 'updates.br'));
}

/** Stores a member whose clients have all crashed after `write`. */
async function writeScenario(
  name: string,
  write: (processes: OwnProcesses) => Promise<void>,
  questions: readonly (readonly string[])[],
): Promise<void> {
  const member = await startAlone();
  const processes = new OwnProcesses(member.address);
  await write(processes);
  processes.crashAll();
  save(name, { answers: await askAll(member.address, questions), onceCalls: [] });
  await member.stop();
  pack(member.plan.dataDir, join(folder, `${name}.br`));
}

async function writeFirstHostFiles(): Promise<void> {
  pack(await writeFirstHost(), join(folder, 'first-host.br'));
}

async function writeHostFiles(): Promise<void> {
  const { address } = await startAlone();
  pack(await writeHost(address), join(folder, 'host.br'));
}

async function writeDnfDirectory(): Promise<void> {
  pack(await writeDnfFiles(), join(folder, 'dnf.br'));
}

async function writeCacheDirectory(): Promise<void> {
  const { address } = await startAlone();
  pack(await writeCacheFiles(address), join(folder, 'cache-files.br'));
}

async function writeGaveWayDirectory(): Promise<void> {
  pack(await giveWay(flags), join(folder, 'gave-way.br'));
}

async function writeRemovedDirectory(): Promise<void> {
  pack(await removeMember(flags), join(folder, 'removed.br'));
}

async function writeClusterDirectories(): Promise<void> {
  // A short interval, so that the log contains entries of hash checks.
  const cluster = await writeCluster([...flags, '--hash-check-ms', '1000']);
  const { members } = cluster;
  const { address } = cluster.member(0);
  save('cluster', { answers: await askAll(address, clusterQuestions), onceCalls: [] });
  for (const member of members) await member.kill();
  for (const { name, plan } of members) pack(plan.dataDir, join(folder, `cluster-${name}.br`));
}

/** Writes the data directory of an etcd through a gateway. */
async function writeEtcdDirectory(): Promise<void> {
  const directory = temporaryDirectory();
  const etcd = await EtcdProcess.start(directory);
  const [port] = await freePorts(1);
  const address = `127.0.0.1:${port}`;
  const gateway = new GatewayProcess(address, [`http://${etcd.address}`], [], { command });
  await gateway.run();
  await writeKeys(address);
  const processes = new OwnProcesses(address);
  await writeLocks(processes);
  await writeElections(processes);
  await writeJobs(processes);
  await writeJobHistory(processes);
  await writeCommandRuns(address);
  await writeRendezvous(processes);
  const onceCalls = await makeOnceCalls(address);
  await ask(address, ['put', lastKey, '']);
  processes.crashAll();
  await writeEtcdUsers(address);
  const answers = await askAll(address, gatewayQuestions, asRoot);
  save('gateway', { answers: [...answers, await watch(address, asRoot)], onceCalls });
  await gateway.kill();
  await etcd.kill();
  pack(join(directory, 'a'), join(folder, 'gateway.br'));
}

const parts = {
  'new-member': writeNewMember,
  output: writeOutput,
  cluster: writeClusterDirectories,
  users: writeUserDirectory,
  settings: writeSettingsDirectory,
  updates: writeUpdatesDirectory,
  backends: () => writeScenario('backends', writeBackends, updateQuestions),
  canaries: () => writeScenario('canaries', writeCanaries, updateQuestions),
  runs: () => writeScenario('runs', writeRuns, updateQuestions),
  'host-facts': () => writeScenario('host-facts', writeHostFacts, updateQuestions),
  incidents: () => writeScenario('incidents', writeIncidents, updateQuestions),
  patching: () => writeScenario('patching', writePatching, updateQuestions),
  jobs: () => writeScenario('jobs', writeUnfinishedRuns, jobQuestions),
  host: writeHostFiles,
  dnf: writeDnfDirectory,
  'first-host': writeFirstHostFiles,
  'cache-files': writeCacheDirectory,
  'gave-way': writeGaveWayDirectory,
  removed: writeRemovedDirectory,
  gateway: writeEtcdDirectory,
  member: writeMember,
};
const chosen = process.argv.slice(2);
mkdirSync(folder, { recursive: true });
for (const [name, write] of Object.entries(parts)) {
  if (chosen.length === 0 || chosen.includes(name)) await write();
}
process.exit();
