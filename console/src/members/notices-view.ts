import type { MemberInfo } from '@lockstep/client';
import { noLeaderProblem, seesOtherCluster } from '@lockstep/client/internal';
import { html, nothing, type TemplateResult } from 'lit-html';
import type { ConsoleState } from '../console-state.ts';
import { failureText } from '../page/failure-text.ts';
import { isOtherCluster, isUnderSubpath, pageBase } from '../page/page-origin.ts';
import { clockText } from '../page/times.ts';
import { fragmentOf } from '../page/url-fragment.ts';
import { faultToleranceText, statesOf } from './down-members.ts';

export const alarmMeanings = {
  nospace:
    'The database has exceeded its quota, so only reads, deletes and compactions are allowed.',
  corrupt:
    'Its data has diverged from the rest of the cluster, so it is rejecting key-value requests.',
};

/** Shows the problems of the connection and of the cluster, above every view. */
export function notices(app: ConsoleState): TemplateResult {
  const lines = app.isConnected ? clusterNotices(app) : connectionNotice(app);
  return html`<div class="notices" role="status">${lines}</div>`;
}

const otherClusterNotice = html`<p class="notice bad"><strong>A different cluster is now responding,</strong> possibly one restored from a backup. Reload the page to use it.</p>`;

function connectionNotice(app: ConsoleState): TemplateResult | typeof nothing {
  const { lostAt, connection, cluster } = app;
  if (lostAt === undefined && connection.reason === undefined) return nothing;
  if (seesOtherCluster(app.client)) return otherClusterNotice;
  const others = cluster.members.filter(
    (member) =>
      member.memberId !== cluster.status?.header.memberId && originOf(member) !== undefined,
  );
  const link = (member: MemberInfo) =>
    html` <a href="${originOf(member)}/${fragmentOf(app.address)}" target="_blank" rel="noreferrer">${member.name}</a>`;
  return html`
    <p class="notice" title=${connection.reason ?? nothing}>
      ${
        lostAt === undefined
          ? html`<strong>The page loaded, but its WebSocket cannot connect.</strong> If you are using a proxy, it must forward the Upgrade and Connection headers. A proxy that does its own authentication must also strip the Authorization header.`
          : html`<strong>Disconnected since ${clockText(lostAt)}.</strong> The data on this page may be out of date.`
      }
      Retrying automatically.
      ${others.length === 0 ? nothing : html`You can also open the console on another member:${others.map(link)}`}
    </p>`;
}

function clusterNotices(app: ConsoleState): readonly TemplateResult[] {
  const { status, members, down } = app.cluster;
  if (status === undefined) return [];
  const lines: TemplateResult[] = isOtherCluster ? [otherClusterNotice] : [];
  if (down.length > 0) {
    const names = down.map(({ member }) => member.name || member.peerAddress).join(', ');
    lines.push(html`
      <p class="notice bad"><strong>${down.length === 1 ? `Member ${names} is` : `Members ${names} are`} ${statesOf(down)}.</strong>
        ${faultToleranceText(members, down)} ${failoverNotice(app)}</p>`);
  }
  if (status.leaderId === null) {
    lines.push(
      html`<p class="notice"><strong>This member has no leader.</strong> Writes will fail until one is elected.</p>`,
    );
  }
  for (const error of status.errors) {
    const isAlreadyShown = error === noLeaderProblem || down.some(({ reason }) => reason === error);
    if (!isAlreadyShown) lines.push(html`<p class="notice">${failureText(error)}</p>`);
  }
  for (const { memberId, alarm } of status.alarms) {
    const { name = memberId } = members.find((member) => member.memberId === memberId) ?? {};
    lines.push(
      html`<p class="notice"><strong>Member ${name} has raised a ${alarm} alarm.</strong> ${alarmMeanings[alarm]}</p>`,
    );
  }
  return lines;
}

/**
 * After a failover, links to the connected member's console, because reloading this page would go
 * to the member that is down.
 */
function failoverNotice({ base, cluster, address }: ConsoleState): TemplateResult | typeof nothing {
  if (base === pageBase) return nothing;
  return html`The console has switched to <a href=${base + fragmentOf(address)} rel="noreferrer">${cluster.status?.name}</a>.`;
}

/**
 * Returns the origin of a member's console, or undefined for an invalid address and behind a proxy.
 */
export function originOf({ clientAddress }: MemberInfo): string | undefined {
  const isAddress = /^(\[[0-9a-f:.]+\]|[\w.-]+):\d+$/i.test(clientAddress);
  return isAddress && !isUnderSubpath ? `${location.protocol}//${clientAddress}` : undefined;
}
