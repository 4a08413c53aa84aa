import { textFromBytes } from '@lockstep/client/internal/protocol';
import { html, nothing, type TemplateResult } from 'lit-html';
import type { ConsoleState } from '../console-state.ts';
import { LazyModule } from '../page/lazy-module.ts';
import { countOf } from '../page/quantities.ts';

export const clientLists = new LazyModule(() => import('./client-lists.ts'));

export function clientsPanel({ clients: model }: ConsoleState): TemplateResult {
  const { clients } = model;
  const table = clients && clientLists.now?.clientsTable(clients);
  const fault = model.fault ?? clientLists.fault;
  const total =
    clients && table ? `${countOf(clients.count, 'connection')}, busiest first` : 'Loading…';
  return html`
    <section class="panel wide" aria-label="Clients">
      <div class="bar"><h2>Clients <span class="quiet">${fault === undefined ? total : nothing}</span></h2></div>
      ${fault === undefined ? table : html`<p class="fault">${fault}</p>`}
    </section>`;
}

/**
 * Shows the programs that read the open folder, if there are any. It belongs below the keys, so
 * that no row moves under the pointer when it appears.
 */
export function folderReaders({ clients: { readers }, keys }: ConsoleState): unknown {
  const isShown = readers?.readers.length && readers.folder === textFromBytes(keys.address.folder);
  return isShown ? clientLists.now?.readersSection(readers) : nothing;
}
