/** The search of the Locks, Jobs and Leases pages. */
import { html, nothing, type TemplateResult } from 'lit-html';
import { live } from 'lit-html/directives/live.js';
import type { ConsoleState } from '../console-state.ts';
import { icon } from './icons.ts';
import { type Listing, rowsMax } from './listing.ts';
import { countText } from './quantities.ts';
import { inputValueOf } from './widgets.ts';

/**
 * Renders the search field, and says what the table leaves out.
 * @param progress what to say instead while the list is incomplete.
 */
export function searchBar(
  app: ConsoleState,
  subject: 'locks' | 'jobs' | 'leases',
  listing: Listing<unknown> | undefined,
  progress?: string,
): TemplateResult | typeof nothing {
  const { search } = app.address;
  if (!listing?.total && search === '' && progress === undefined) return nothing;
  const typed = (event: Event) =>
    app.go({ ...app.address, name: undefined, search: inputValueOf(event) }, 'replace');
  const [hint, order] =
    subject === 'leases'
      ? ['Search by name, key or ID', '']
      : ['Search by name', ', problems first'];
  return html`
    <div class="lock-search">
      <div class="search" role="search">
        ${icon('search')}
        <input id="search" type="search" placeholder=${hint} aria-label="Search ${subject}" aria-keyshortcuts="/"
          maxlength="1000" autocomplete="off" autocapitalize="off" spellcheck="false" .value=${live(search)} @input=${typed}>
      </div>
      <p class="quiet" role="status">${progress ?? (listing && summaryOf(listing, search, order))}</p>
    </div>`;
}

function summaryOf({ matches }: Listing<unknown>, search: string, order: string): string {
  if (matches > rowsMax)
    return `Showing ${rowsMax} of ${countText(matches)}${order}. Search to find the others.`;
  return search === '' ? '' : `${matches === 0 ? 'None' : countText(matches)} found.`;
}
