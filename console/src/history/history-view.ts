import { html, nothing, type TemplateResult } from 'lit-html';
import { guard } from 'lit-html/directives/guard.js';
import { repeat } from 'lit-html/directives/repeat.js';
import type { ConsoleState } from '../console-state.ts';
import type { OpenKey } from '../editor/open-key.ts';
import { icon } from '../page/icons.ts';
import { bytesOf } from '../page/previews.ts';
import { focus } from '../page/rendering.ts';
import { writeInfo } from '../page/widgets.ts';
import { startRestore } from '../transfer/open-dialogs.ts';
import { differenceBox } from '../values/value-view.ts';
import { changeKindOf, type KeyChange } from './key-change.ts';

/** Shows each version of a key with its time, its author and what it has changed. */
export function historySection(app: ConsoleState, open: OpenKey): TemplateResult | typeof nothing {
  const { changes, state, fault } = open.history;
  const oldest = changes.at(-1);
  if (oldest === undefined && fault === undefined) return nothing;
  const isTruncated =
    state === 'complete' && oldest !== undefined && changeKindOf(oldest) !== 'created';
  const release = () => open.history.release();
  return html`
    <section class="history" aria-label="History"
      @pointermove=${() => open.history.hold()} @pointerleave=${release} @click=${release}>
      <h3>History</h3>
      <ol>
        ${repeat(
          changes,
          ({ kv }) => kv.modRevision,
          (change) => versionItem(app, open, change),
        )}
      </ol>
      ${fault === undefined ? nothing : html`<p class="fault">${fault}</p>`}
      ${isTruncated ? html`<p class="quiet">Older versions are no longer available.</p>` : nothing}
      ${state === 'partial' ? html`<button @click=${() => open.history.readMore()}>Older versions</button>` : nothing}
    </section>`;
}

function versionItem(app: ConsoleState, open: OpenKey, change: KeyChange): TemplateResult {
  const { now, currentUser } = app;
  const hiddenKey = app.hidesSecretsOf(open) ? open.key : undefined;
  const { type, kv, prevKv } = change;
  const isCurrent = open.state === 'present' && kv.modRevision === open.kv?.modRevision;
  const hasActions = type === 'put' && !isCurrent && open.draft === undefined;
  const show = () => {
    open.showVersion(kv);
    focus('key-title');
  };
  const restore = () => {
    startRestore(app, open, kv);
    focus('key-title');
  };
  const actions = html`
    <button class="plain" aria-label="Compare version ${kv.version} with the current value" @click=${show}>Compare</button>
    ${
      open.canRestore(kv) && currentUser.mayWrite(open.key)
        ? html`<button aria-label="Restore version ${kv.version}" @click=${restore}>${icon('undo')}Restore</button>`
        : nothing
    }`;
  const difference = () =>
    differenceBox(
      prevKv && bytesOf(prevKv.wireValue),
      type === 'put' ? bytesOf(kv.wireValue) : undefined,
      { hiddenKey },
    );
  return html`
    <li class="${changeKindOf(change)} ${isCurrent ? 'current' : ''}">
      <div class="bar">
        <p class="change"><span class="verb">${changeKindOf(change)}</span> ${writeInfo(kv, now)}</p>
        <div class="actions">${isCurrent ? html`<span class="tag good">current</span>` : hasActions ? actions : nothing}</div>
      </div>
      ${guard([change, hiddenKey], difference)}
    </li>`;
}
