import { render } from 'lit-html';
import { Console, type User } from './console.ts';
import { focusLogin } from './login/login-view.ts';
import { addressOf } from './page/address.ts';
import { drawWith, redraw } from './page/drawing.ts';
import { handleKeys } from './page/keyboard.ts';
import { afterDrawing, page, titleOf } from './page/page-view.ts';

const root = document.getElementById('console');
if (root === null) throw new Error('the document has no place for the console');

let wasLoggingIn = false;
drawWith(() => {
  render(page(console_), root);
  afterDrawing();
  const { mustLogIn } = console_.currentUser;
  if (mustLogIn && !wasLoggingIn) focusLogin();
  wasLoggingIn = mustLogIn;
  document.title = titleOf(console_);
  document.body.classList.toggle('stale', console_.lostAt !== undefined);
});

let console_ = open(undefined);

/** Each user gets a new console, so that no data of the previous user is visible. */
function open(user: User | undefined, endpoints: readonly string[] = []): Console {
  const opened = new Console({
    endpoints: [location.origin, ...endpoints],
    changed: redraw,
    userChanged,
    user,
  });
  opened.start(addressOf(location.hash));
  return opened;
}

function userChanged(user: User | undefined): void {
  const { origin } = console_;
  console_.close();
  console_ = open(user, [origin]);
}

addEventListener('hashchange', () => console_.arrive(addressOf(location.hash)));
addEventListener('resize', redraw);
addEventListener('beforeunload', (event) => {
  if (console_.isDirty) event.preventDefault();
});
document.addEventListener('keydown', (event) => handleKeys(event, console_));
