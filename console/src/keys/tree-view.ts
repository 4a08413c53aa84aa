import { emptyBytes } from '@lockstep/client/internal/protocol';
import { html, nothing, type TemplateResult } from 'lit-html';
import { repeat } from 'lit-html/directives/repeat.js';
import type { ConsoleState } from '../console-state.ts';
import { icon } from '../page/icons.ts';
import { countText } from '../page/quantities.ts';
import { fragmentOf } from '../page/url-fragment.ts';
import { type Folder, folderName, isFolder, type Row } from './table-rows.ts';

/** The most subfolders that the tree shows per folder. The table lists all of them. */
const foldersMax = 100;

/**
 * Renders the folder tree, a shortcut for mouse users. The table reaches the same folders, so the
 * tree is a single tab stop.
 */
export function treePanel(app: ConsoleState): TemplateResult {
  const { keys } = app;
  const { rows, count } = keys.contentOf(emptyBytes);
  return html`
    <nav class="panel tree" aria-label="Folders" data-rows>
      <div class="branch ${keys.address.folder === '' ? 'current' : ''}">
        <a href=${fragmentOf(keys.folderAddress(emptyBytes))} data-row>
          <span class="cut">All keys</span><span class="number">${keys.feed.scope === '' ? countText(count) : nothing}</span>
        </a>
      </div>
      ${branches(app, rows)}
    </nav>`;
}

function branches(app: ConsoleState, rows: readonly Row[]): TemplateResult {
  const folders = rows.slice(0, foldersMax + 1).filter(isFolder);
  return html`
    <ul>
      ${repeat(
        folders.slice(0, foldersMax),
        ({ key }) => key,
        (folder) => branch(app, folder),
      )}
      ${folders.length > foldersMax ? html`<li class="others quiet">more in the table</li>` : nothing}
    </ul>`;
}

function branch(app: ConsoleState, { key, count }: Folder): TemplateResult {
  const { keys } = app;
  const { rows } = keys.contentOf(key);
  const hasFolders = rows[0] !== undefined && isFolder(rows[0]);
  const isExpanded = hasFolders && keys.expanded.has(key);
  const isCurrent = keys.address.folder === key;
  const name = folderName(key);
  const toggle = () => {
    if (!keys.expanded.delete(key)) keys.expanded.add(key);
    app.changed();
  };
  return html`
    <li>
      <div class="branch ${isCurrent ? 'current' : ''}">
        ${
          hasFolders
            ? html`<button class="twig" tabindex="-1" aria-expanded=${isExpanded} aria-label="Folders in ${name}"
                @click=${toggle}>${icon('forward')}</button>`
            : html`<span class="twig"></span>`
        }
        <a href=${fragmentOf(keys.folderAddress(key))} title=${name} tabindex="-1" data-row
          aria-current=${isCurrent ? 'location' : 'false'}>
          <span class="cut">${name}</span><span class="number">${countText(count)}</span>
        </a>
      </div>
      ${isExpanded ? branches(app, rows) : nothing}
    </li>`;
}
