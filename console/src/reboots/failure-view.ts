/** The failure cards at the top of the Fleet page, and the links that lead to them. */
import { listText } from '@lockstep/reboot-coordinator/internal/description';
import { html, nothing, type TemplateResult } from 'lit-html';
import { repeat } from 'lit-html/directives/repeat.js';
import type { ConsoleState } from '../console-state.ts';
import { concernRow } from '../overview/concern-view.ts';
import { countOf, nameText } from '../page/format.ts';
import { focus } from '../page/rendering.ts';
import { fragmentOf, viewAddress } from '../page/url-fragment.ts';
import { failureCard } from './failure-card.ts';
import { culpritsOf, type Failure } from './failures.ts';
import type { FleetBoard } from './fleet-board.ts';
import type { FleetViewModel } from './fleet-view-model.ts';

/** How many cards each kind of failure gets, so that many of one kind can't hide another. */
const cardLimits: readonly (readonly [limit: number, isOfKind: (failure: Failure) => boolean])[] = [
  [3, ({ incident }) => incident.problems[0].of === 'host'],
  [5, ({ blockedVersion }) => blockedVersion !== undefined],
  [3, ({ haltedGroups }) => haltedGroups.length > 0],
];

/** Shows the first failures, and the one that the user has asked for through a link. */
export function failureCards(
  app: ConsoleState,
  fleet: FleetBoard,
  picture: FleetViewModel,
): TemplateResult | typeof nothing {
  const { failures, status } = picture;
  if (failures.length === 0) return nothing;
  const first = cardLimits.flatMap(([limit, isOfKind]) =>
    failures.filter(isOfKind).slice(0, limit),
  );
  const shown = failures.filter((one) => first.includes(one) || one.id === fleet.requestedFailure);
  const rest = failures.length - shown.length;
  const card = (failure: Failure): TemplateResult =>
    concernRow(app, failureCard(failure, picture), { now: status.at, id: cardIdOf(failure) });
  return html`
    <ul class="concerns" aria-label="Failures">${repeat(shown, ({ id }) => id, card)}</ul>
    ${rest > 0 ? html`<p class="quiet">and ${countOf(rest, 'more failure')} in the groups below</p>` : nothing}`;
}

function cardIdOf({ id }: Failure): string {
  return `failure-${encodeURIComponent(id)}`;
}

/** Returns a link that moves the focus to a failure's card. */
export function failureLink(fleet: FleetBoard, failure: Failure, text: string): TemplateResult {
  const show = (event: Event): void => {
    event.preventDefault();
    fleet.showFailure(failure.id);
    focus(cardIdOf(failure));
  };
  return html`<a class="to-failure" href=${fragmentOf(viewAddress('fleet'))} @click=${show}>${nameText(text)}</a>`;
}

/** Returns a link such as "Halted by api-1". */
export function causeLink(fleet: FleetBoard, failure: Failure, effect: string): TemplateResult {
  const names = culpritsOf(failure);
  const text = names.length === 0 ? effect : `${effect} by ${listText(names)}`;
  return failureLink(fleet, failure, text);
}
