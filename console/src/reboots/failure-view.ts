/** The failure cards at the top of the Fleet page, and the links that lead to them. */
import { listText } from '@lockstep/reboot-coordinator/internal/description';
import { html, nothing, type TemplateResult } from 'lit-html';
import { repeat } from 'lit-html/directives/repeat.js';
import type { ConsoleState } from '../console-state.ts';
import { concernRow } from '../overview/concern-view.ts';
import { nameText } from '../page/previews.ts';
import { countText } from '../page/quantities.ts';
import { focus } from '../page/rendering.ts';
import { fragmentOf, viewAddress } from '../page/url-fragment.ts';
import { failureCard } from './failure-card.ts';
import { culpritsOf, type Failure } from './failures.ts';
import type { FleetBoard } from './fleet-board.ts';
import { hostConcerns } from './fleet-concerns.ts';
import type { FleetViewModel } from './fleet-view-model.ts';

/** The number of cards that are shown until the user asks for all of them. */
const cardsShown = 3;

/** Shows the cards of the failures, followed by those of other hosts that need attention. */
export function failureCards(
  app: ConsoleState,
  fleet: FleetBoard,
  picture: FleetViewModel,
): TemplateResult | typeof nothing {
  const { failures, status } = picture;
  const { showsAllCards } = fleet;
  const others = hostConcerns(picture);
  const count = failures.length + others.length;
  if (count === 0) return nothing;
  const limit = showsAllCards ? count : cardsShown;
  const cards = [
    ...failures
      .slice(0, limit)
      .map((one) => ({ id: cardIdOf(one), card: failureCard(one, picture) })),
    ...others.map((card) => ({ id: `card-${encodeURIComponent(card.title)}`, card })),
  ].slice(0, limit);
  const toggle = html`<p><button class="plain" aria-expanded=${showsAllCards} @click=${() => fleet.showAllCards(!showsAllCards)}
    >${showsAllCards ? 'Show fewer' : `Show ${countText(count - cardsShown)} more`}</button></p>`;
  return html`
    <ul class="concerns" aria-label="Failures" @click=${revealChosenHost}>${repeat(
      cards,
      ({ id }) => id,
      ({ id, card }) => concernRow(app, card, { now: status.at, id }),
    )}</ul>
    ${count > cardsShown ? toggle : nothing}`;
}

/** A link to the host that is already selected doesn't navigate, so nothing else would scroll. */
function revealChosenHost({ target }: Event): void {
  if ((target as Element).closest('a')?.hash === location.hash)
    document.querySelector('[data-reveal]')?.scrollIntoView({ block: 'nearest' });
}

function cardIdOf({ id }: Failure): string {
  return `failure-${encodeURIComponent(id)}`;
}

/** Returns a link that moves the focus to a failure's card. */
export function failureLink(fleet: FleetBoard, failure: Failure, text: string): TemplateResult {
  const show = (event: Event): void => {
    event.preventDefault();
    const id = cardIdOf(failure);
    if (document.getElementById(id) === null) fleet.showAllCards(true);
    focus(id);
    // The focus alone would center a card that is taller than the space for it.
    document.getElementById(id)?.scrollIntoView({ block: 'start' });
  };
  return html`<a class="to-failure" href=${fragmentOf(viewAddress('fleet'))} @click=${show}>${nameText(text)}</a>`;
}

/** Returns a link such as "Halted by api-1". */
export function causeLink(fleet: FleetBoard, failure: Failure, effect: string): TemplateResult {
  const names = culpritsOf(failure);
  const text = names.length === 0 ? effect : `${effect} by ${listText(names)}`;
  return failureLink(fleet, failure, text);
}
