import type { ClientInfo, ClientsResult } from '@lockstep/client/internal/protocol';
import {
  blindSpotsOf,
  type JudgedReader,
  programText,
  readerStatusText,
  requestText,
  watchesText,
} from '@lockstep/editing';
import { html, nothing, type TemplateResult } from 'lit-html';
import { failureText } from '../page/failure-text.ts';
import { nameText } from '../page/previews.ts';
import { bytesText, countOf, countText } from '../page/quantities.ts';
import { agoText } from '../page/times.ts';
import type { FolderReaders } from './clients-model.ts';

const readersShown = 200;
const apiNames = { websocket: 'WebSocket', http: 'HTTP', grpc: 'gRPC' } as const;
const statusTags = { current: 'good', behind: '', rejected: 'bad' } as const;

export function clientsTable(result: ClientsResult): TemplateResult {
  const { clients, count } = result;
  const head = ['Program', 'Connection', 'Traffic', 'Last request'];
  return html`
    ${blindSpots(result)}
    <table class="sheet clients">
      <thead><tr>${head.map((name) => html`<th scope="col">${name}</th>`)}</tr></thead>
      ${clients.map(clientRow)}
    </table>
    ${count > clients.length ? html`<p class="quiet">${countText(count - clients.length)} quieter connections are not shown.</p>` : nothing}`;
}

function clientRow(client: ClientInfo): TemplateResult {
  const { user, address, member, api, ageMs, watchCount } = client;
  const perSecond = (bytes: number): string => `${bytesText(Math.round(bytes))}/s`;
  return html`
    <tbody><tr>
      <th scope="row">${programText(client)}${user === undefined ? nothing : html`<span class="sub">user ${nameText(user)}</span>`}</th>
      <td>${address}<span class="sub">${apiNames[api]} to ${nameText(member)}, opened ${agoText(ageMs)}</span></td>
      <td>${client.requestsPerSecond} requests/s<span class="sub">${perSecond(client.receivedBytesPerSecond)} in, ${perSecond(client.sentBytesPerSecond)} out</span></td>
      <td><span class="mono">${requestText(client)}</span>${watchCount === 0 ? nothing : html`<span class="sub">watches: ${watchesText(client)}</span>`}</td>
    </tr></tbody>`;
}

export function readersSection(result: FolderReaders): TemplateResult {
  const { readers } = result;
  const countWith = (status: JudgedReader['status']): number =>
    readers.filter((reader) => reader.status === status).length;
  const [rejected, behind] = [countWith('rejected'), countWith('behind')];
  return html`
    <details class="readers">
      <summary>
        ${countOf(readers.length, 'reader')}
        ${rejected === 0 ? nothing : html`<span class="tag bad">${countText(rejected)} rejecting the settings</span>`}
        ${behind === 0 ? nothing : html`<span class="tag">${countText(behind)} behind</span>`}
        ${rejected + behind === 0 ? html`<span class="tag good">up to date</span>` : nothing}
      </summary>
      <ul>${readers.slice(0, readersShown).map(readerItem)}</ul>
      ${readers.length > readersShown ? html`<p class="quiet">${countText(readers.length - readersShown)} more are not shown.</p>` : nothing}
      ${blindSpots(result)}
      <p class="quiet">Programs that are disconnected or use Lockstep 2.0 are not listed.</p>
    </details>`;
}

function readerItem(reader: JudgedReader): TemplateResult {
  const { address, user, folders, revision, status } = reader;
  const place = [address, ...(user === undefined ? [] : [`user ${nameText(user)}`])].join(', ');
  const uses = revision === 0 ? 'saved or fallback settings' : `revision ${countText(revision)}`;
  return html`
    <li>
      <span>${programText(reader)}<span class="sub">${place}; reads ${folders.map((one) => nameText(one || '/')).join(' over ')}; uses ${uses}</span></span>
      <span class="tag ${statusTags[status]}">${readerStatusText(reader)}</span>
    </li>`;
}

function blindSpots(result: Parameters<typeof blindSpotsOf>[0]): unknown {
  return blindSpotsOf(result).map((text) => html`<p class="notice">${failureText(text)}</p>`);
}
