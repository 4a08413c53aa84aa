import { html, type TemplateResult } from 'lit-html';
import type { ConsoleState } from '../console-state.ts';
import { fault, inputValueOf } from '../page/widgets.ts';

/** Shown instead of all views until the user has logged in. */
export function loginPanel(app: ConsoleState): TemplateResult {
  const { login, currentUser } = app;
  const send = (event: Event) => {
    event.preventDefault();
    app
      .logIn()
      .then(focusLogin)
      .catch(() => {});
  };
  const take = (field: 'name' | 'password') => (event: InputEvent) =>
    login.type(field, inputValueOf(event));
  return html`
    <section class="panel login" aria-label="Log in">
      <form @submit=${send}>
        <h2>Log in</h2>
        <p class="quiet">${
          currentUser.name === undefined
            ? 'This cluster requires authentication.'
            : `${currentUser.name} was logged out because the password was changed or the user was deleted.`
        }</p>
        <p class="field">
          <label for="login-name">Username</label>
          <input id="login-name" type="text" autocomplete="username" autocapitalize="off" spellcheck="false" required
            .value=${login.name} @input=${take('name')}>
        </p>
        <p class="field">
          <label for="login-password">Password</label>
          <input id="login-password" type="password" autocomplete="current-password" required
            aria-describedby="login-fault" .value=${login.password} @input=${take('password')}>
        </p>
        ${fault('login-fault', login.fault)}
        <div class="actions">
          <button class="primary" type="submit" ?disabled=${login.isBusy}>${login.isBusy ? 'Logging in…' : 'Log in'}</button>
          <span class="quiet">You stay logged in until you log out or close this tab.</span>
        </div>
      </form>
    </section>`;
}

export function focusLogin(): void {
  const name = document.getElementById('login-name');
  const isNamed = name instanceof HTMLInputElement && name.value !== '';
  (isNamed ? document.getElementById('login-password') : name)?.focus();
}
