import {
  type ByteString,
  bytesFromArray,
  bytesFromText,
  emptyBytes,
  schemaKeyStart,
} from '@lockstep/client/internal/protocol';
import {
  type Difference,
  isMetadataChange,
  keyIn,
  shortList,
  summarizePlan,
} from '@lockstep/editing';
import { html, nothing, type TemplateResult } from 'lit-html';
import { guard } from 'lit-html/directives/guard.js';
import { live } from 'lit-html/directives/live.js';
import type { ConsoleState } from '../console-state.ts';
import { failureText } from '../page/failure-text.ts';
import { icon } from '../page/icons.ts';
import { fullName, keyName } from '../page/key-name.ts';
import { decodedKeyText } from '../page/key-text.ts';
import { countOf, countText } from '../page/quantities.ts';
import { formatTime } from '../page/times.ts';
import { commonFolder, parentOf } from '../page/url-fragment.ts';
import {
  checkbox,
  clusterTag,
  fault,
  inputValueOf,
  radioGroup,
  toolButton,
} from '../page/widgets.ts';
import { isSecretName } from '../values/mask-secrets.ts';
import { differenceBox, typeTag } from '../values/value-view.ts';
import { type BulkOperation, formatLabels } from './bulk-comparisons.ts';
import { type Plan, Transfer } from './bulk-transfer.ts';
import { Export, type ExportedFile } from './export.ts';
import { deleteOthersLabel, upcaseLabel } from './remedies.ts';
import { lastRestorePoints, type RestorePoint } from './restore-points.ts';
import { scopeOfChange } from './undo-scope.ts';

export { mayChangeTypes } from './bulk-comparisons.ts';

const formatField = { name: 'format', legend: 'Format' };
const previewCharactersMax = 50_000;

export function showTransfer(app: ConsoleState, job: BulkOperation): void {
  const transfer = new Transfer(app.client, job, app.changed);
  let restorePoints: readonly RestorePoint[] = [];
  if (job.kind === 'restore' && !job.exact) {
    // Load suggested restore points. Ignore errors, because the user can still enter a time.
    lastRestorePoints(app.client, job.from).then(
      (found) => {
        restorePoints = found;
        app.changed();
      },
      () => {},
    );
  }
  app.showDialog({
    size: 'large',
    content: () => transferContent(app, transfer, restorePoints),
    staysOpen: () => transfer.state === 'writing' || transfer.choices.text !== '',
    close: () => transfer.close(),
  });
}

export async function showUndo(
  app: ConsoleState,
  change: Parameters<typeof scopeOfChange>[2],
): Promise<void> {
  const scope = await scopeOfChange(app.client, app.currentUser.rangesIn(emptyBytes), change);
  showTransfer(app, { kind: 'revert', ...scope, revision: change.modRevision });
}

export function showExport(app: ConsoleState, folder: string): void {
  const exported = new Export(app.client, folder, app.changed);
  app.showDialog({
    size: 'large',
    content: () => exportContent(app, exported),
    close: () => exported.close(),
  });
}

const actionLabels = {
  copy: 'Copy',
  rename: 'Rename',
  import: 'Import',
  delete: 'Delete',
  restore: 'Restore',
  revert: 'Undo',
  undo: 'Undo',
};

function actionLabelOf(job: BulkOperation): string {
  return job.kind === 'copy' && job.exact ? 'Duplicate' : actionLabels[job.kind];
}

function subjectOf(job: BulkOperation): unknown {
  if (job.kind === 'undo') return 'the last change';
  if (job.kind === 'import') return 'a file';
  const name = job.from === '' ? 'all keys' : html`<code>${decodedKeyText(job.from)}</code>`;
  return job.kind === 'revert' ? html`a change to ${name}` : name;
}

function transferContent(
  app: ConsoleState,
  transfer: Transfer,
  restorePoints: readonly RestorePoint[],
): TemplateResult {
  const { job, plan, state } = transfer;
  const { showsSecrets } = app.keys;
  const isDestructive =
    plan?.changes.some(({ type }) => type === 'delete') === true && job.kind !== 'rename';
  return html`
    <h2 id="dialog-title">${actionLabelOf(job)} ${subjectOf(job)}${clusterTag()}</h2>
    ${job.kind === 'restore' && !job.exact ? timeFields(app, transfer, restorePoints) : job.kind === 'undo' ? nothing : fields(app, transfer, job)}
    <div class="plan ${state}" tabindex="0" role="group" aria-label="Differences">
      ${plan ? guard([plan, showsSecrets], () => planList(plan, (key) => (showsSecrets ? undefined : secretKeyOf(job, key)))) : html`<p class="empty">${state === 'idle' ? hintOf(transfer) : nothing}</p>`}
    </div>
    ${fault('dialog-fault', transfer.fault ?? objectionOf(plan))}
    <div class="bar">
      <p id="summary" role="status">${state === 'comparing' ? 'Comparing…' : transfer.wasWritten ? 'The change has taken effect.' : plan && summaryOf(plan)}</p>
      <div class="actions">
        <button ?disabled=${state === 'writing'} @click=${() => app.showDialog(undefined)}>${transfer.wasWritten ? 'Close' : 'Cancel'}</button>
        <button class=${isDestructive ? 'primary danger' : 'primary'} ?disabled=${!canWrite(app, transfer)}
          @click=${() => write(app, transfer)}>${state === 'writing' ? 'Writing…' : actionLabelOf(job)}</button>
      </div>
    </div>`;
}

/** Says what to do while there are no differences to show. */
function hintOf({ job: { kind }, fault: failure }: Transfer): string {
  if (kind === 'undo' || kind === 'revert')
    return 'You can also go back with “Restore to a point in time” in the Folder menu.';
  if (failure !== undefined) return '';
  const next =
    kind === 'import'
      ? 'Choose a file or paste its contents.'
      : kind === 'restore'
        ? 'Choose a time.'
        : 'Enter the new name.';
  return `${next} You can review the changes here before anything is written.`;
}

function fields(
  app: ConsoleState,
  transfer: Transfer,
  { kind, exact }: Exclude<BulkOperation, { kind: 'undo' }>,
): TemplateResult | typeof nothing {
  if (kind === 'delete' || kind === 'revert' || kind === 'restore') return nothing;
  const { to, others } = transfer.choices;
  const label =
    kind === 'import'
      ? 'Destination folder'
      : kind === 'copy' && !exact
        ? 'Destination folder'
        : 'New name';
  const moveCaretToEnd = ({ target }: Event) =>
    (target as HTMLInputElement).setSelectionRange(to.length, to.length);
  const writeOnEnter = ({ key, repeat, isComposing }: KeyboardEvent) =>
    key === 'Enter' && !repeat && !isComposing ? write(app, transfer) : undefined;
  return html`
    ${kind === 'import' ? fileFields(transfer, app.keys.showsSecrets) : nothing}
    <p class="field">
      <label for="target">${label}</label>
      <input id="target" class="mono" type="text" autocomplete="off" autocapitalize="off" spellcheck="false" .value=${to} ?readonly=${transfer.state === 'writing'}
        @focus=${{ handleEvent: moveCaretToEnd, once: true }} @keydown=${writeOnEnter} @input=${(event: Event) => transfer.choose({ to: inputValueOf(event) })}>
    </p>
    ${kind === 'import' ? otherKeysField(transfer) : nothing}
    ${kind === 'copy' && !exact ? checkbox(deleteOthersLabel, others === 'delete', (checked) => transfer.choose({ others: checked ? 'delete' : 'keep' })) : nothing}`;
}

function otherKeysField(transfer: Transfer): TemplateResult {
  const field = { name: 'others', legend: 'Keys that are not in the file' };
  const labels = { keep: 'Keep', delete: 'Delete' };
  return html`
    <div class="bar">
      <p aria-hidden="true">${field.legend}</p>
      ${radioGroup(field, labels, transfer.choices.others, (others) => transfer.choose({ others }))}
    </div>`;
}

function timeFields(
  { now }: ConsoleState,
  transfer: Transfer,
  restorePoints: readonly RestorePoint[],
): TemplateResult {
  const { time, revision, isPartial } = transfer.choices;
  const typed = (event: Event) =>
    transfer.choose({
      time: new Date(inputValueOf(event)).getTime() || undefined,
      revision: undefined,
    });
  const option = ({ time: changedAt, revision: first, before, what }: RestorePoint) => html`
      <label class="check"><input type="radio" name="moment" .checked=${live(time === before.time && revision === before.revision)}
        @change=${() => transfer.choose(before)}>
        <span>Before ${changedAt === undefined ? `revision ${first}` : formatTime(changedAt, now)} <span class="quiet">${what}</span></span></label>`;
  return html`
    <fieldset class="moments"><legend class="hidden">Latest changes</legend>${restorePoints.map(option)}</fieldset>
    <p class="field">
      <label for="time">Point in time</label>
      <input id="time" type="datetime-local" step="1" .value=${time === undefined ? '' : localTime(time)} @input=${typed}>
    </p>
    ${transfer.hasForgotten ? checkbox('Restore only the keys that still have history', isPartial, (checked) => transfer.choose({ isPartial: checked })) : nothing}`;
}

/** Returns a time as the value of a `datetime-local` field. */
function localTime(time: number): string {
  return new Date(time - new Date(time).getTimezoneOffset() * 60_000).toISOString().slice(0, 19);
}

function fileFields(transfer: Transfer, showsSecrets: boolean): TemplateResult {
  const { text, format } = transfer.choices;
  const chosen = async ({ target }: Event) => {
    const input = target as HTMLInputElement;
    const file = input.files?.[0];
    if (file !== undefined) await transfer.open(file);
    // Lets the user choose the same file again, after a correction.
    input.value = '';
  };
  const content =
    transfer.hidesText && !showsSecrets
      ? html`<div class="bar"><p class="quiet">The file is hidden because it contains secrets.</p>
          ${toolButton('eye', 'Show the file', () => transfer.showText())}</div>`
      : html`<textarea class="box" rows="5" aria-label="File contents" placeholder="or paste its contents here" spellcheck="false"
          autocapitalize="off" .value=${text} ?readonly=${transfer.state === 'writing'} @input=${(event: Event) => transfer.choose({ text: inputValueOf(event) })}></textarea>`;
  return html`
    <div class="bar">
      <label class="button">${icon('import')}Choose a file<input class="hidden" type="file" @change=${chosen}></label>
      ${radioGroup(formatField, formatLabels, format, (one) => transfer.choose({ format: one }))}
    </div>
    ${content}`;
}

function objectionOf(plan: Plan | undefined): string | undefined {
  const { objections = [] } = plan ?? {};
  if (objections.length === 0) return undefined;
  return `The schema will reject this import: ${shortList(objections, '; ')}`;
}

function summaryOf(plan: Plan): string {
  if (plan.comparison.leftovers?.length) return 'Choose Keep or Delete';
  if (plan.changes.length === 0) return 'No differences';
  const { length } = plan.transactions;
  return (
    summarizePlan(plan) +
    (length === 1 ? '' : `, in ${countText(length)} separate transactions (not atomic)`)
  );
}

/**
 * Returns the key whose name decides whether a value is masked. A secret stays masked when copied
 * to a harmless name.
 */
function secretKeyOf(job: BulkOperation, key: ByteString): ByteString {
  return 'from' in job && isSecretName(job.from) ? (job.from as ByteString) : key;
}

type MaskingKeyOf = (key: ByteString) => ByteString | undefined;

function planList(
  { shown, changes, retyped, notes, strings, comparison: { leftovers = [] } }: Plan,
  hiddenKey: MaskingKeyOf,
): TemplateResult {
  const rest = changes.filter((change) => !isMetadataChange(change)).length - shown.length;
  return html`
    ${notes.length === 0 ? nothing : html`<p class="notice">${shortList(notes, ' ')}</p>`}
    ${leftovers.length === 0 ? nothing : html`<p class="notice">The folder has ${countOf(leftovers.length, 'key')} that the file lacks: ${shortList(leftovers.map(decodedKeyText), ', ')}</p>`}
    ${changes.length + leftovers.length === 0 ? html`<p class="empty">There is nothing to write.</p>` : nothing}
    <ul>
      ${shown.map((one) => planItem(one, hiddenKey, strings))}
      ${retyped.map(({ key, how }) => html`<li><span class="tag warn">change</span><span class="name">${fullName([decodedKeyText(key)])}</span><p class="quiet">${how}</p></li>`)}
    </ul>
    ${rest === 0 ? nothing : html`<p class="empty">and ${countOf(rest, 'more key')}; deletions and changes are listed first</p>`}`;
}

function planItem(
  difference: Difference,
  hiddenKey: MaskingKeyOf,
  strings: Plan['strings'],
): TemplateResult {
  const { type, current, target } = difference;
  const key = bytesFromArray(keyIn(difference));
  return html`
    <li>
      <span class="tag ${{ add: 'good', change: 'warn', delete: 'bad' }[type]}">${type}</span>
      <span class="name">${keyName(key)}${strings?.has(key) ? html` ${typeTag('text')}` : nothing}</span>
      ${differenceBox(current && bytesFromArray(current.valueBytes), target && bytesFromArray(target.value), { hiddenKey: hiddenKey(key) })}
    </li>`;
}

/** Members have the last word on a schema, but an etcd behind a gateway would store anything. */
function canWrite({ cluster }: ConsoleState, transfer: Transfer): boolean {
  const isEtcd = cluster.status?.clusterVersion === 0;
  return transfer.canWrite && !(isEtcd && transfer.plan?.objections?.length);
}

async function write(app: ConsoleState, transfer: Transfer): Promise<void> {
  const outcome = canWrite(app, transfer) ? await transfer.write() : undefined;
  if (outcome === undefined) return;
  app.showDialog(undefined);
  const { job } = transfer;
  const undo = () => {
    app.toast.show(undefined);
    showTransfer(app, { kind: 'undo', comparison: outcome.undo });
  };
  app.toast.show({
    text: `${countOf(outcome.count, 'key')} ${outcome.verb}.`,
    undo,
  });
  if (job.kind === 'undo' || job.kind === 'revert')
    return followMove(app, transfer.plan?.changes ?? []);
  const { keys } = app;
  const target = bytesFromText(transfer.target) ?? emptyBytes;
  if (job.exact) app.go(keys.keyAddress(target));
  else app.go(keys.folderAddress(job.kind === 'delete' ? parentOf(target) : target));
}

/** Follows the open key or folder to where an undone rename has put it. */
function followMove(app: ConsoleState, changes: Plan['changes']): void {
  const { view, folder, key } = app.address;
  const [added = [], deleted = []] = (['add', 'delete'] as const).map((type) =>
    changes
      .flatMap((one) =>
        one.type === type && !isMetadataChange(one) ? bytesFromArray(one.key) : [],
      )
      .filter((one) => !one.startsWith(schemaKeyStart)),
  );
  const [first] = added;
  if (view !== 'keys' || first === undefined || added.length !== deleted.length) return;
  const isHere = (one: ByteString): boolean => one.startsWith(folder);
  if (added.length === 1 && deleted[0] === key) app.go(app.keys.keyAddress(first));
  else if (deleted.every(isHere) && !added.some(isHere))
    app.go(app.keys.folderAddress(commonFolder(first, added)));
}

function exportContent(app: ConsoleState, exported: Export): TemplateResult {
  const { folder, file } = exported;
  const { format, upcase } = exported.choices;
  const reveal = () => {
    exported.showsSecrets = true;
    app.changed();
  };
  const save = () =>
    app.attempt(async () => {
      const current = await exported.current();
      if (current !== undefined) download(current);
    });
  const { secrets = 0 } = file ?? {};
  const isHidden = secrets > 0 && !exported.showsSecrets && !app.keys.showsSecrets;
  const content = isHidden
    ? html`<div class="plan"><div class="empty">
        <p>The file is hidden because it contains secrets in ${countOf(secrets, 'value')}.</p>
        <p>${toolButton('eye', 'Show the file', reveal)}</p>
      </div></div>`
    : html`<pre class="plan file" tabindex="0" role="group" aria-label="File contents">${file?.text.slice(0, previewCharactersMax)}</pre>`;
  const problems = (file?.problems ?? []).map((problem) => failureText(problem));
  return html`
    <h2 id="dialog-title">Export ${folder === '' ? 'all keys' : html`<code>${decodedKeyText(folder)}</code>`}</h2>
    <div class="bar">
      ${radioGroup(formatField, formatLabels, format, (one) => exported.choose({ format: one }))}
      ${format === 'env' ? checkbox(upcaseLabel, upcase, (checked) => exported.choose({ upcase: checked })) : nothing}
    </div>
    ${content}
    ${fault('dialog-fault', exported.fault ?? (problems.length === 0 ? undefined : shortList(problems, '\n')))}
    <div class="bar">
      <p id="summary" role="status">${exported.isReading ? 'Reading…' : file?.name}${(file?.text.length ?? 0) > previewCharactersMax ? ' (preview truncated)' : nothing}</p>
      <div class="actions">
        <button @click=${() => app.showDialog(undefined)}>Close</button>
        <button class="primary" ?disabled=${!exported.canDownload} @click=${save}>${icon('export')}Download</button>
      </div>
    </div>`;
}

function download({ name, text }: ExportedFile): void {
  const href = URL.createObjectURL(new Blob([text], { type: 'application/octet-stream' }));
  Object.assign(document.createElement('a'), { href, download: name }).click();
  setTimeout(() => URL.revokeObjectURL(href), 60_000);
}
