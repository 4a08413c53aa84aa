import type { ByteString } from '@lockstep/client/internal/protocol';
import { html, nothing, type TemplateResult } from 'lit-html';
import { guard } from 'lit-html/directives/guard.js';
import type { ConsoleState } from '../console-state.ts';
import type { Dialog } from '../page/dialog.ts';
import { failureText } from '../page/failure-text.ts';
import { bytesOf, nameText } from '../page/previews.ts';
import { countText } from '../page/quantities.ts';
import { clusterTag, fault, inputValueOf, readOnlyTag, readOnlyText } from '../page/widgets.ts';
import { type Action, isSameConfirmation } from './action.ts';
import { actionKey } from './action-log.ts';

/** Returns a button for each action, which opens its confirmation dialog. */
export function actionButtons(
  app: ConsoleState,
  actions: readonly Action[],
  kind = '',
): TemplateResult[] {
  return actions.map((action) => {
    const mayWrite = mayRun(app, action);
    return html`<button class=${kind} ?disabled=${!mayWrite} title=${mayWrite ? nameText(action.title) : readOnlyText}
      @click=${() => confirmAction(app, action)}>${action.label}…</button>`;
  });
}

/** Like {@link actionButtons}, but explains itself to a read-only user without a tooltip. */
export function rowActions(app: ConsoleState, actions: readonly Action[]): unknown {
  const isReadOnly = actions.length > 0 && !actions.some((action) => mayRun(app, action));
  return isReadOnly ? readOnlyTag() : actionButtons(app, actions);
}

function mayRun({ currentUser }: ConsoleState, { key }: Action): boolean {
  return key === undefined || currentUser.mayWrite(bytesOf(key));
}

function listView(items: readonly string[]): TemplateResult {
  return html`
    <details class="full-list">
      <summary>Show all ${countText(items.length)}</summary>
      <pre tabindex="0">${items.map(nameText).join('\n')}</pre>
    </details>`;
}

export function confirmAction(app: ConsoleState, action: Action): void {
  app.showDialog(new ConfirmDialog(app, action));
}

/** Explains an action, runs it and logs it. The action continues if the dialog is closed. */
class ConfirmDialog implements Dialog {
  readonly size = 'small';
  readonly #app: ConsoleState;
  #action: Action;
  #reason = '';
  /** The progress message; set only while the action runs. */
  #progress: string | undefined;
  #fault: string | undefined;

  constructor(app: ConsoleState, action: Action) {
    this.#app = app;
    this.#action = action;
  }

  content(): TemplateResult {
    const { label, title, effects, fullList, risk, needsReason = false } = this.#action;
    const isRunning = this.#progress !== undefined;
    const submit = (event: Event) => {
      event.preventDefault();
      if (this.#progress === undefined) this.#app.attempt(() => this.#run());
    };
    const type = (event: Event) => {
      this.#reason = inputValueOf(event);
      // The `required` attribute accepts spaces.
      const isMissing = needsReason && this.#reason.trim() === '';
      (event.target as HTMLInputElement).setCustomValidity(isMissing ? 'Enter a reason.' : '');
    };
    return html`
      <form @submit=${submit}>
        <h2 id="dialog-title">${nameText(title)}?${clusterTag()}</h2>
        <ul class="effects">${effects.map((text) => html`<li>${nameText(text)}</li>`)}</ul>
        ${guard([fullList], () => fullList && listView(fullList))}
        ${risk === undefined ? nothing : html`<p class="notice">${nameText(risk)}</p>`}
        <p class="field">
          <label for="reason">Reason ${needsReason ? nothing : html`<span class="quiet">optional</span>`}</label>
          <input id="reason" type="text" autofocus maxlength="500" autocomplete="off" ?required=${needsReason}
            ?readonly=${isRunning} @input=${type}>
          <span class="quiet">${this.#loggingNotice}</span>
        </p>
        ${fault('dialog-fault', this.#fault)}
        <p role="status">${this.#progress ?? nothing}</p>
        <div class="actions">
          <button type="button" @click=${() => this.#app.showDialog(undefined)}>${isRunning ? 'Close' : 'Cancel'}</button>
          <button class="primary ${risk === undefined ? '' : 'danger'}" ?disabled=${isRunning}>${label}</button>
        </div>
      </form>`;
  }

  get #mayLog(): boolean {
    return this.#app.currentUser.mayWrite(actionKey as ByteString);
  }

  get #loggingNotice(): string {
    const { name, requiresLogin } = this.#app.currentUser;
    if (!this.#mayLog)
      return `This will not appear under Recent actions because you do not have permission to write ${actionKey}.`;
    return requiresLogin
      ? `This action will be logged as ${name ?? 'the user in your client certificate'}.`
      : 'This action will be logged anonymously because authentication is disabled.';
  }

  /**
   * Runs and logs the action, and shows any error in the dialog.
   * @throws the action's error if the dialog has been closed by then.
   */
  async #run(): Promise<void> {
    const app = this.#app;
    const { client, currentUser, actionLog, toast } = app;
    const reason = this.#reason.trim();
    const log = (deed: string): Promise<string> =>
      (this.#mayLog ? actionLog.add(deed, reason) : Promise.resolve()).then(
        () => '',
        (error: unknown) => ` The action could not be logged. ${failureText(error)}`,
      );
    const begun = (sentence: string, deed: string): void => {
      this.#show(sentence);
      void log(deed);
    };
    this.#show('Working…');
    try {
      await this.#checkUnchanged();
      const by = `${currentUser.name ?? 'someone'} in the console`;
      const result = await this.#action.run({ client, by, reason, begun });
      const isDone = typeof result === 'string';
      const text = isDone
        ? nameText(result) + (await log(this.#action.deed))
        : nameText(result.nothingDone);
      toast.show({ text });
      if (app.dialog === this) app.showDialog(undefined);
    } catch (error) {
      if (app.dialog !== this) throw error;
      this.#show(undefined, failureText(error, 'do this'));
    }
  }

  /**
   * Checks that the action still matches what the user confirmed.
   * @throws Error if it has changed. The dialog then shows the updated action, if any.
   */
  async #checkUnchanged(): Promise<void> {
    const asked = this.#action;
    const { current, title } = asked;
    if (current === undefined) return;
    const now = (await current(this.#app.client)).find((one) => one.title === title);
    if (now !== undefined && isSameConfirmation(asked, now)) return;
    const isReworded =
      now !== undefined && !isSameConfirmation({ ...asked, basis: now.basis }, now);
    if (isReworded) this.#action = now;
    const advice = isReworded
      ? 'Review the updated details and try again'
      : 'Cancel and check the current state';
    throw new Error(
      `nothing was done because the state changed while this dialog was open. ${advice}`,
    );
  }

  #show(progress: string | undefined, failure?: string): void {
    this.#progress = progress;
    this.#fault = failure;
    this.#app.changed();
  }
}
