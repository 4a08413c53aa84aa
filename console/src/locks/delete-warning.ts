import { html, type TemplateResult } from 'lit-html';
import { nameText } from '../page/previews.ts';
import { fragmentOf, viewAddress } from '../page/url-fragment.ts';

/** Warns a user who is about to delete the key or the lease of a client of this lock. */
export function lockWarning(name: string): TemplateResult {
  return html`It belongs to a client of the lock or election ${nameText(name)}. The next waiter will take over immediately, so both may be running at the same time. <a href=${fragmentOf(viewAddress('locks', name))}>Release the lock</a> instead, which notifies the holder first.`;
}
