import { html, nothing, type TemplateResult } from 'lit-html';
import { live } from 'lit-html/directives/live.js';
import type { ConsoleState } from '../console-state.ts';
import { countText } from '../page/format.ts';
import { icon } from '../page/icons.ts';
import { inputValueOf } from '../page/widgets.ts';

import { type Listing, rowsMax } from './lock-search.ts';

/** Renders the search field, and says what the table leaves out. */
export function searchBar(
  app: ConsoleState,
  subject: 'locks' | 'jobs',
  listing: Listing | undefined,
): TemplateResult | typeof nothing {
  const { search } = app.address;
  if (!listing?.total && search === '') return nothing;
  const typed = (event: Event) =>
    app.go({ ...app.address, name: undefined, search: inputValueOf(event) }, 'replace');
  return html`
    <div class="lock-search">
      <div class="search" role="search">
        ${icon('search')}
        <input id="search" type="search" placeholder="Search by name" aria-label="Search ${subject}" aria-keyshortcuts="/"
          maxlength="1000" autocomplete="off" autocapitalize="off" spellcheck="false" .value=${live(search)} @input=${typed}>
      </div>
      <p class="quiet" role="status">${listing && summaryOf(listing, search)}</p>
    </div>`;
}

function summaryOf({ matches }: Listing, search: string): string {
  if (matches > rowsMax)
    return `Showing ${rowsMax} of ${countText(matches)}, problems first. Search to find the others.`;
  return search === '' ? '' : `${matches === 0 ? 'None' : countText(matches)} found.`;
}
