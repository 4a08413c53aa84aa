/** Sets up a fleet: the store (unless one exists), the group, the webhook and the agents' user. */

import { randomBytes } from 'node:crypto';
import { Auth, type Client, LockstepError, Members } from '@lockstep/client';
import { checkedGroup, setSharedAgentRole } from '@lockstep/reboot-coordinator/internal';
import {
  agentCheckPort,
  pageUrl,
  readWebhooks,
  sendTrialMessage,
  webhookUrl,
} from '@lockstep/reboot-coordinator/internal/node';
import { FleetKeys } from '@lockstep/reboot-coordinator/internal/policy';
import { isAuthEnabled } from '../../auth/auth.ts';
import {
  type Answer,
  type Context,
  printableText,
  UsageError,
  withClient,
} from '../../framework/index.ts';
import { hasSetupMarker, markerIn, markerOf, variablesIn } from '../../host-files/env-file.ts';
import type { Paths } from '../../host-files/paths.ts';
import { adminFile } from '../../setup/admin-credentials.ts';
import { HostChanges, type PlannedFile, readIfAny, secretMode } from '../../setup/host-changes.ts';
import { type LinesAnswer, withLocalBackups } from '../../setup/local-backups.ts';
import { type LocalMember, planMember } from '../../setup/local-member.ts';
import { restoreHint, unusedBackupWarnings } from '../../setup/recovery-advice.ts';
import { startMember } from '../../setup/start-member.ts';
import { contextOf, type StoreAccess } from '../../setup/store-access.ts';
import { type Machine, memberUnit, requireRoot, requireUnit } from '../../setup/systemd-host.ts';
import { haproxyLines, statsPageWarnings } from '../haproxy-setup.ts';
import { orUsageError } from '../usage-errors.ts';
import { operatorOf } from '../with-operator.ts';
import { initialPolicy } from './initial-policy.ts';
import { decodeToken, encodeToken, isSameStore, type Token } from './join-token.ts';
import { refuseOtherFleet } from './other-fleet.ts';
import { stepsAfterMove } from './reconnect-steps.ts';
import { remoteStoreOf } from './target-store.ts';

export interface InitOptions {
  /** The webhook URL, or false for `--no-notify`. */
  readonly notify?: string | boolean;
  readonly balancer?: readonly string[];
  readonly group?: string;
  readonly address?: string;
  readonly tlsSan?: readonly string[];
  readonly newToken?: boolean;
  readonly dryRun?: boolean;
}

interface InitPlan {
  /** Connects to the fleet's store. */
  readonly context: Context;
  readonly options: InitOptions;
  readonly machine: Machine;
  readonly group: string;
  /**
   * The cluster member to run on this host; undefined if the fleet is added to an existing store.
   */
  readonly member: LocalMember | undefined;
  /** The token that an earlier `init` on this host has made for this store. */
  readonly earlier: Token | undefined;
  /**
   * Set if files on this host show that the store had a fleet before. `hadLogin` is whether its
   * agents had credentials.
   */
  readonly past: { readonly hadLogin: boolean } | undefined;
}

/** What the store has before `init` changes it. */
interface StoreState {
  readonly hasUsers: boolean;
  readonly hasAgentsUser: boolean;
  readonly groups: readonly string[];
  /** The group's stats pages. */
  readonly pages: readonly string[];
  readonly webhooks: readonly string[];
}

const userName = 'reboot-agents';
const lostFleetReason = 'the store has lost its policies, pauses and blocked versions';
const newStore: StoreState = {
  hasUsers: true,
  hasAgentsUser: false,
  groups: [],
  pages: [],
  webhooks: [],
};

export async function init(
  given: Context,
  options: InitOptions,
  machine: Machine,
): Promise<Answer> {
  const plan = await planOf(given, options, machine);
  const { context, member, group } = plan;
  const isNew = member !== undefined && !member.hasData;
  // Test the webhook before creating a new store.
  if (isNew && options.dryRun !== true) await checkWebhook(plan, newStore);
  if (options.dryRun === true) {
    // A member that has to move usually can't be reached, so its fleet can't be inspected.
    if (member?.move !== undefined)
      return dryRunAnswer(plan, [`member   would move to ${member.move.to.client}`]);
    const found = isNew
      ? newStore
      : await withClient(context, (client) => inspectStore(client, plan));
    await checkWebhook(plan, found);
    return dryRunAnswer(plan, fleetLines(plan, found));
  }
  const answer = await HostChanges.make(machine, async (changes) => {
    if (member !== undefined) await startMember(given, member, { machine, changes });
    return withClient(context, async (client) => {
      const found = await inspectStore(client, plan);
      if (!isNew) await checkWebhook(plan, found);
      const token = await tokenOf(context, client, { plan, found });
      const text = encodeToken(token);
      const operator = await operatorOf(client);
      if (hasLostFleet(plan, found)) await operator.pause('fleet', lostFleetReason);
      if (found.groups.length === 0 && (await operator.fleetPolicy()).notifyOn === undefined)
        await operator.setFleet({ notifyOn: 'incidents' });
      if (!found.groups.includes(group)) await operator.setGroup(group, initialPolicy(group));
      const balancers = statsPagesOf(plan, found);
      if (String(balancers) !== String(found.pages)) await operator.setGroup(group, { balancers });
      const webhook = newWebhook(plan, found);
      if (webhook !== undefined) await operator.setWebhooks([webhook]);
      await changes.write({ path: machine.paths.token, text: `${text}\n`, mode: secretMode });
      await setCredentials(context, client, token);
      if (member !== undefined) await changes.write(await fleetAdminFile(machine, member, token));
      const statsWarnings = await statsPageWarnings(balancers);
      return answerOf(plan, found, { token, text, written: changes.written, statsWarnings });
    });
  });
  return member === undefined ? answer : withLocalBackups(machine, answer);
}

/**
 * Returns the admin's environment file, with a marker line that records that the store has a fleet.
 */
async function fleetAdminFile(
  { paths }: Machine,
  { access }: LocalMember,
  token: Token,
): Promise<PlannedFile> {
  const file = await adminFile(paths, [...access.endpoints.slice(0, 1), ...token.endpoints]);
  return { ...file, text: file.text.replace(markerOf('member init'), markerOf('reboot init')) };
}

async function planOf(given: Context, options: InitOptions, machine: Machine): Promise<InitPlan> {
  const { notify, dryRun } = options;
  if (typeof notify === 'string') webhookUrl(notify);
  for (const page of options.balancer ?? []) orUsageError(() => pageUrl(page), '--balancer');
  const remote = await remoteStoreOf(given, machine.paths, options);
  const hasStore = remote !== undefined;
  if (dryRun !== true) requireRoot(machine);
  if (!hasStore && dryRun !== true) await requireUnit(machine, memberUnit);
  const { paths } = machine;
  const member = hasStore
    ? undefined
    : await planMember(
        machine,
        options,
        'to add a fleet to an existing store, specify its --endpoints',
      );
  const context = member === undefined ? (remote ?? given) : contextOf(given, member.access);
  // A new member has a new CA, so an earlier token is of no use.
  const text = member?.kind === 'new' ? undefined : await readIfAny(paths.token);
  const earlier = decodeToken(text ?? '');
  if (earlier !== undefined && !isSameStore(earlier, member?.access ?? storeOf(context))) {
    throw new Error(
      `${paths.token} contains the token for another store at ${earlier.endpoints}; move that file aside first`,
    );
  }
  if (member?.hasData === false) await refuseOtherFleet(paths, member.access);
  const group = checkedGroup(options.group ?? earlier?.group ?? 'web');
  const past =
    member?.kind === 'new' ? undefined : await earlierFleetOf(paths, { member, earlier });
  return { context, options, machine, group, member, earlier, past };
}

/**
 * Looks for signs of an earlier fleet on this host: the token or, since an operator may have
 * deleted that secret, the admin and agent files.
 */
async function earlierFleetOf(
  paths: Paths,
  { member, earlier }: Pick<InitPlan, 'member' | 'earlier'>,
): Promise<InitPlan['past']> {
  if (earlier !== undefined) return { hadLogin: earlier.login !== undefined };
  if (member !== undefined && markerIn(await readIfAny(paths.admin)) === 'reboot init')
    return { hadLogin: true };
  const agent = await readIfAny(paths.agent);
  return hasSetupMarker(agent) ? { hadLogin: 'LOCKSTEP_USER' in variablesIn(agent) } : undefined;
}

function storeOf({ endpoints, tls }: Context): StoreAccess {
  // Extract only the certificates, because the CA file may also hold a private key.
  const certificates = String(tls()?.ca ?? '').match(
    /-+BEGIN CERTIFICATE-+[^-]+-+END CERTIFICATE-+/g,
  );
  return { endpoints, ca: certificates?.map((one) => `${one}\n`).join('') };
}

/**
 * Reads the store's users, groups and webhooks.
 * @throws Error if this host belongs to another fleet, or lacks the token of an existing one.
 */
async function inspectStore(
  client: Client,
  { context, earlier, options, group, machine }: InitPlan,
): Promise<StoreState> {
  const operator = await operatorOf(client);
  await refuseOtherFleet(machine.paths, storeOf(context), operator);
  const [auth, keys] = [new Auth(client), new FleetKeys()];
  const isEnabled = await isAuthEnabled(auth);
  const users = isEnabled === false && earlier?.login === undefined ? [] : await auth.users();
  if (users.includes(userName) && earlier?.login === undefined && options.newToken !== true) {
    throw new Error(
      `user ${userName} already exists, either because init ran on another host or because the token was deleted; copy that token to ${machine.paths.token}, or replace it with --new-token`,
    );
  }
  const onUnreadable = (name: string, why: string): void => {
    if (name === group) throw new Error(printableText(`${name} cannot be read: ${why}`));
  };
  const policies = await operator.groups({ onUnreadable });
  return {
    hasUsers: isEnabled ?? users.includes('root'),
    hasAgentsUser: users.includes(userName),
    groups: [...policies.keys()],
    pages: policies.get(group)?.balancers ?? [],
    webhooks: (await readWebhooks(client, keys, {})).urls,
  };
}

/**
 * Returns whether the store has lost the fleet of an earlier `init`, whose agents may still run.
 */
function hasLostFleet({ past }: InitPlan, { groups, hasAgentsUser }: StoreState): boolean {
  if (past === undefined) return false;
  // An operator or a script may have declared a group since the loss, but only init creates the
  // user.
  return groups.length === 0 || (past.hadLogin && !hasAgentsUser);
}

function statsPagesOf(
  { options: { balancer } }: InitPlan,
  { pages }: StoreState,
): readonly string[] {
  return balancer === undefined ? pages : [...new Set(balancer)];
}

function newWebhook(
  { options: { notify } }: InitPlan,
  { webhooks }: StoreState,
): string | undefined {
  return typeof notify === 'string' && !webhooks.includes(webhookUrl(notify).href)
    ? notify
    : undefined;
}

/**
 * @throws Error if nobody would be notified, another webhook would be replaced, or the new one
 * doesn't work.
 */
async function checkWebhook(plan: InitPlan, found: StoreState): Promise<void> {
  const { options, earlier, past } = plan;
  const isNewFleet = past === undefined || hasLostFleet(plan, found);
  if (options.notify === undefined && found.webhooks.length === 0 && isNewFleet) {
    const missing =
      'missing --notify URL: without a webhook, nobody is alerted when a rollout halts; to continue without one, use --no-notify';
    const backup = plan.member?.unusedBackup;
    throw new UsageError(
      backup === undefined
        ? missing
        : `the store has lost its data; to restore it, run ${restoreHint(backup)}\n  to start over with an empty store instead, add the ${missing}`,
    );
  }
  const url = newWebhook(plan, found);
  if (url === undefined) return;
  if (found.webhooks.length > (earlier === undefined ? 0 : 1)) {
    throw new Error(
      'the fleet already has other webhooks; omit --notify, or change them with "lockstep reboot fleet set"',
    );
  }
  const fault = options.dryRun === true ? undefined : await sendTrialMessage(url);
  if (fault === undefined) return;
  throw new Error(
    `the webhook at ${new URL(url).origin} did not accept a test message (${fault}); fix the --notify URL, or use --no-notify`,
  );
}

async function tokenOf(
  context: Context,
  client: Client,
  { plan, found }: { readonly plan: InitPlan; readonly found: StoreState },
): Promise<Token> {
  const { member, group, earlier, options } = plan;
  const members = member === undefined ? [] : await new Members(client).list();
  const addresses = members.flatMap(({ clientAddress }) => clientAddress || []).sort();
  const kept = options.newToken === true ? undefined : earlier?.login;
  const login = kept ?? { name: userName, password: randomBytes(16).toString('hex') };
  return {
    endpoints: addresses.length > 1 ? addresses : context.endpoints,
    group,
    ca: storeOf(context).ca,
    login: found.hasUsers ? login : undefined,
  };
}

/**
 * Creates or updates the agents' user and role. A working password is kept, because changing it
 * would log the agents out.
 */
async function setCredentials(context: Context, client: Client, token: Token): Promise<void> {
  if (token.login === undefined) return;
  const { name, password } = token.login;
  const auth = new Auth(client);
  const role = await setSharedAgentRole(client);
  const exists = (await auth.users()).includes(name);
  if (!exists) await auth.addUser(name, password);
  if (!(await auth.rolesOf(name)).includes(role)) await auth.grantRole(name, role);
  if (!exists) return;
  await withClient(contextOf(context, token), (own) => own.get(new FleetKeys().guard)).catch(
    (error: unknown) => {
      if (!(error instanceof LockstepError) || error.code !== 'auth_failed') throw error;
      return auth.changePassword(name, password);
    },
  );
}

/** Returns the summary lines that describe the fleet after `init`. */
function fleetLines(plan: InitPlan, found: StoreState): string[] {
  const { member, group } = plan;
  const webhook = newWebhook(plan, found);
  const origins = (webhook === undefined ? found.webhooks : [webhook]).map(
    (url) => new URL(url).origin,
  );
  return [
    ...(member === undefined
      ? []
      : [
          `member   ${member.access.endpoints[0]}, with TLS and authentication, as ${memberUnit}`,
          `console  https://${member.access.endpoints[0]}/`,
        ]),
    found.groups.includes(group)
      ? `group    ${group}, existing policy unchanged`
      : `group    ${group}: one host at a time; the first host tests each update for an hour`,
    ...statsPagesOf(plan, found).map((page) => `balancer ${new URL(page).origin}`),
    `webhook  ${origins.join(', ') || 'none'}`,
    ...(found.hasUsers ? [`user     ${userName}, for the agents`] : []),
  ];
}

function dryRunAnswer(plan: InitPlan, summary: readonly string[]): Answer {
  const memberFiles =
    plan.member === undefined ? [] : [...plan.member.files, ...plan.member.extension];
  const files = [...memberFiles.map(({ path }) => path), plan.machine.paths.token];
  return {
    json: { dryRun: true, group: plan.group, files },
    text: [...summary, ...pathList('would write:', files), 'Nothing was changed.'],
  };
}

interface InitResult {
  readonly token: Token;
  readonly text: string;
  readonly written: readonly string[];
  /** Warnings about the stats pages. */
  readonly statsWarnings: readonly string[];
}

function answerOf(
  plan: InitPlan,
  found: StoreState,
  { token, text, written, statsWarnings }: InitResult,
): LinesAnswer {
  const { endpoints, group, login } = token;
  const pages = statsPagesOf(plan, found);
  const isLocal = endpoints.some((one) => /^(\w+:\/\/)?(127\.|localhost\b|\[::1\])/.test(one));
  const isDeleted = plan.earlier === undefined && plan.past?.hadLogin === true;
  const isReplaced = (plan.options.newToken === true || isDeleted) && login !== undefined;
  return {
    json: { endpoints, group, token: text, files: written },
    text: [
      ...fleetLines(plan, found),
      ...pathList('wrote:', written),
      '',
      ...(plan.member?.move === undefined
        ? joinSteps(group, pages, text)
        : stepsAfterMove(plan.machine.paths, endpoints)),
      '',
      'Finally, check that no host is down: lockstep reboot status',
    ],
    warnings: [
      ...statsWarnings,
      ...unusedBackupWarnings(plan.machine.paths, plan.member?.unusedBackup),
      ...(hasLostFleet(plan, found)
        ? [
            `the fleet is paused because ${lostFleetReason}; set them again, then run "lockstep reboot resume --all"`,
          ]
        : []),
      ...(isReplaced
        ? ['the previous token is no longer valid; each host must rejoin before it can reboot']
        : []),
      ...(isLocal ? [`the token points to ${endpoints}, which other hosts cannot reach`] : []),
      ...(login === undefined
        ? [
            'authentication is disabled, so anyone who can reach the store can reboot all hosts; run "lockstep auth enable", then rerun init and join',
          ]
        : []),
    ],
  };
}

function joinSteps(group: string, pages: readonly string[], token: string): string[] {
  return [
    'For nginx, Caddy, Traefik or a cloud load balancer, pass --health-port 8081 to join.',
    'nginx also needs lockstep-nginx.service on its host; see "lockstep reboot nginx --help".',
    'HAProxy needs these lines:',
    ...haproxyLines(agentCheckPort, pages),
    ...(pages.length === 0
      ? [
          `Then register the stats page: lockstep reboot groups set ${group} --balancer http://HAPROXY:8404/`,
        ]
      : []),
    '',
    "Run this as root on each host, using its service's health check URL. Keep the token secret.",
    `  echo ${token} | lockstep reboot join - --serves http://127.0.0.1:8080/health`,
  ];
}

function pathList(title: string, paths: readonly string[]): string[] {
  return paths.length === 0 ? [] : [title, ...paths.map((path) => `  ${path}`)];
}
