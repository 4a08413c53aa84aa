import { render } from 'lit-html';
import { clientLists } from './clients/clients-view.ts';
import { ConsoleState, connect, fleetBoard } from './console-state.ts';
import { editingLibrary } from './editor/schema-check.ts';
import { recipes } from './locks/lock-state.ts';
import type { User } from './login/login-form.ts';
import { focusLogin } from './login/login-view.ts';
import { saveCredentials, takeSavedCredentials } from './login/saved-credentials.ts';
import { dropRepeatedClick } from './page/double-click.ts';
import { handleKeys } from './page/keyboard.ts';
import { clusterLabel, isUnderSubpath, pageBase } from './page/page-origin.ts';
import { afterDrawing, fleetView, page, titleOf } from './page/page-view.ts';
import { redraw, setRenderer } from './page/rendering.ts';
import { addressOf } from './page/url-fragment.ts';
import { transferDialogs } from './transfer/open-dialogs.ts';

const root = document.getElementById('console');
if (root === null) throw new Error('the page has no #console element');
root.replaceChildren();
if (clusterLabel !== undefined)
  document.body.style.setProperty('--cluster', `var(--${clusterLabel.color})`);

let wasLoggingIn = false;
setRenderer(() => {
  render(page(console_), root);
  afterDrawing();
  const { mustLogIn } = console_.currentUser;
  if (mustLogIn && !wasLoggingIn) focusLogin();
  wasLoggingIn = mustLogIn;
  if (!console_.isEditing) console_.schemaCheck.stop();
  document.title = titleOf(console_);
  document.body.classList.toggle('stale', console_.lostAt !== undefined);
  preloadForFailover();
});

const credentials = takeSavedCredentials();
let console_ = open(credentials && { ...credentials, client: connect([pageBase], credentials) });

/** Each user gets a new console, so that no data of the previous user is visible. */
function open(user: User | undefined, endpoints: readonly string[] = []): ConsoleState {
  const opened = new ConsoleState({
    endpoints: [pageBase, ...endpoints],
    changed: redraw,
    userChanged,
    user,
  });
  opened.start(addressOf(location.hash));
  return opened;
}

function userChanged(user: User | undefined): void {
  const before = console_;
  const { base } = before;
  before.close();
  console_ = open(user, [base]);
  if (user !== undefined && user.name === before.user?.name) console_.resume(before);
}

let hasPreloaded = false;

/**
 * A page that can fail over preloads its remaining modules after the first render, because only its
 * original member serves them.
 */
function preloadForFailover(): void {
  if (hasPreloaded || isUnderSubpath || console_.cluster.members.length < 2) return;
  hasPreloaded = true;
  setTimeout(() => {
    for (const part of [
      transferDialogs,
      recipes,
      fleetBoard,
      fleetView,
      editingLibrary,
      clientLists,
    ])
      part.load().catch(() => {});
  }, 1_000);
}

addEventListener('hashchange', () => console_.arrive(addressOf(location.hash)));
addEventListener('resize', redraw);
addEventListener('beforeunload', (event) => {
  if (console_.isBusy) event.preventDefault();
});
addEventListener('pagehide', () => {
  if (console_.user !== undefined && !console_.currentUser.mustLogIn)
    saveCredentials(console_.user);
});
// Delete the saved credentials, because a page restored from the back/forward cache still has them
// in memory.
addEventListener('pageshow', takeSavedCredentials);
document.addEventListener('keydown', (event) => handleKeys(event, console_));
document.addEventListener('click', dropRepeatedClick, true);
document.addEventListener('click', ({ target }) => {
  const menu = document.querySelector('.menu[open]');
  if (target instanceof Node && !menu?.contains(target)) menu?.removeAttribute('open');
});
