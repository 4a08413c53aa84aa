import { bytesFromArray, bytesFromText, emptyBytes } from '@lockstep/client/protocol';
import { type Difference, isOfShape, keyIn, listed, summary } from '@lockstep/editing';
import type { DocumentFormat } from '@lockstep/editing/formats';
import { html, nothing, type TemplateResult } from 'lit-html';
import { guard } from 'lit-html/directives/guard.js';
import { keyed } from 'lit-html/directives/keyed.js';
import type { Console } from '../console.ts';
import { parentOf } from '../page/address.ts';
import { icon } from '../page/icons.ts';
import { checkbox, choice, fault, typedIn, withEnd } from '../page/parts.ts';
import { countOf, countText, failureText, keyText } from '../page/wording.ts';
import { differenceBox } from '../values/value-view.ts';
import type { Job } from './comparisons.ts';
import { Export, type ExportedFile } from './export.ts';
import { type Plan, Transfer } from './transfer.ts';

const formatLabels: Readonly<Record<DocumentFormat, string>> = {
  json: 'JSON',
  yaml: 'YAML',
  env: '.env',
};
const formatField = { name: 'format', legend: 'Format' };
const previewCharactersMax = 50_000;

export function startTransfer(console: Console, job: Job): void {
  console.showDialog(new Transfer(console.client, job, console.changed));
}

export function startExport(console: Console, folder: string): void {
  console.showDialog(new Export(console.client, folder, console.changed));
}

export function dialog(console: Console): unknown {
  const { dialog: shown } = console;
  if (shown === undefined) return nothing;
  const keepWhileWriting = (event: Event) => {
    if (shown instanceof Transfer && shown.state === 'writing') event.preventDefault();
  };
  const closed = () => {
    if (console.dialog === shown) console.showDialog(undefined);
  };
  return keyed(
    shown,
    html`<dialog aria-labelledby="dialog-title" @cancel=${keepWhileWriting} @close=${closed}>
      ${shown instanceof Export ? exportContent(console, shown) : transferContent(console, shown)}
    </dialog>`,
  );
}

/** The browser returns the focus to the button that has opened the dialog. */
function close(console: Console): void {
  document.querySelector('dialog')?.close();
  console.showDialog(undefined);
}

function verbOf(job: Job): string {
  if (job.kind === 'copy') return job.exact ? 'Duplicate' : 'Copy';
  return { rename: 'Rename', import: 'Import', delete: 'Delete', undo: 'Undo' }[job.kind];
}

function transferContent(console: Console, transfer: Transfer): TemplateResult {
  const { job, plan, state } = transfer;
  const subject =
    job.kind === 'undo'
      ? 'the last change'
      : job.kind === 'import'
        ? 'a file'
        : html`<code>${job.from}</code>`;
  const isDestructive =
    plan?.changes.some(({ type }) => type === 'delete') === true && job.kind !== 'rename';
  const waiting =
    job.kind === 'import' ? 'Choose a file, or paste its text.' : 'Enter the new name.';
  return html`
    <h2 id="dialog-title">${verbOf(job)} ${subject}</h2>
    ${job.kind === 'undo' || job.kind === 'delete' ? nothing : fields(transfer, job)}
    <div class="plan ${state}" tabindex="0" role="group" aria-label="Differences">
      ${plan ? guard([plan], () => planList(plan)) : html`<p class="empty">${state === 'idle' && transfer.fault === undefined ? `${waiting} The differences appear here before anything is written.` : nothing}</p>`}
    </div>
    ${fault('dialog-fault', transfer.fault)}
    <div class="bar">
      <p id="summary" role="status">${state === 'comparing' ? 'Comparing…' : plan && summaryOf(plan)}</p>
      <div class="actions">
        <button ?disabled=${state === 'writing'} @click=${() => close(console)}>Cancel</button>
        <button class=${isDestructive ? 'primary danger' : 'primary'} ?disabled=${!transfer.canWrite}
          @click=${() => write(console, transfer)}>${state === 'writing' ? 'Writing…' : verbOf(job)}</button>
      </div>
    </div>`;
}

function fields(
  transfer: Transfer,
  { kind, exact }: Exclude<Job, { kind: 'undo' }>,
): TemplateResult {
  const { to, deletes } = transfer.choices;
  const label =
    kind === 'import'
      ? 'Into the folder'
      : kind === 'copy' && !exact
        ? 'To the folder'
        : 'New name';
  const source = kind === 'import' ? 'the file' : 'the source';
  const atEnd = ({ target }: Event) =>
    (target as HTMLInputElement).setSelectionRange(to.length, to.length);
  return html`
    ${kind === 'import' ? fileFields(transfer) : nothing}
    <p class="field">
      <label for="target">${label}</label>
      <input id="target" class="mono" type="text" autocomplete="off" autocapitalize="off" spellcheck="false" .value=${to}
        @focus=${{ handleEvent: atEnd, once: true }} @input=${(event: Event) => transfer.choose({ to: typedIn(event) })}>
    </p>
    ${kind === 'rename' || exact ? nothing : checkbox(`Delete keys that ${source} does not have`, deletes, (checked) => transfer.choose({ deletes: checked }))}`;
}

function fileFields(transfer: Transfer): TemplateResult {
  const { text, format } = transfer.choices;
  const chosen = async ({ target }: Event) => {
    const input = target as HTMLInputElement;
    const file = input.files?.[0];
    if (file !== undefined) await transfer.open(file);
    // Lets the user choose the same file again, after a correction.
    input.value = '';
  };
  return html`
    <div class="bar">
      <label class="button">${icon('import')}Choose a file<input class="hidden" type="file" @change=${chosen}></label>
      ${choice(formatField, formatLabels, format, (one) => transfer.choose({ format: one }))}
    </div>
    <textarea class="box" rows="5" aria-label="Text of the file" placeholder="or paste its text here" spellcheck="false"
      autocapitalize="off" .value=${text} @input=${(event: Event) => transfer.choose({ text: typedIn(event) })}></textarea>`;
}

function summaryOf(plan: Plan): string {
  if (plan.changes.length === 0) return 'No differences';
  const { length } = plan.transactions;
  return (
    summary(plan) +
    (length === 1 ? '' : `, in ${countText(length)} steps that programs see one by one`)
  );
}

function planList({ shown, changes, retyped, notes }: Plan): TemplateResult {
  const rest = changes.filter((change) => !isOfShape(change)).length - shown.length;
  return html`
    ${notes.length === 0 ? nothing : html`<p class="notice">${listed(notes, ' ')}</p>`}
    ${changes.length === 0 ? html`<p class="empty">There is nothing to write.</p>` : nothing}
    <ul>
      ${shown.map(planItem)}
      ${retyped.map(({ key, how }) => html`<li><span class="tag warn">change</span><span class="name">${key}</span><p class="quiet">${how}</p></li>`)}
    </ul>
    ${rest === 0 ? nothing : html`<p class="empty">and ${countOf(rest, 'more key')}</p>`}`;
}

function planItem(difference: Difference): TemplateResult {
  const { type, current, target } = difference;
  const name = keyText(bytesFromArray(keyIn(difference)));
  return html`
    <li>
      <span class="tag ${{ add: 'good', change: 'warn', delete: 'bad' }[type]}">${type}</span>
      <span class="name" title=${name}>${withEnd(name)}</span>
      ${differenceBox(current && bytesFromArray(current.valueBytes), target && bytesFromArray(target.value))}
    </li>`;
}

async function write(console: Console, transfer: Transfer): Promise<void> {
  const outcome = await transfer.write();
  if (outcome === undefined) return;
  close(console);
  const { job } = transfer;
  const undo = () => {
    console.toast.show(undefined);
    startTransfer(console, { kind: 'undo', comparison: outcome.undo });
  };
  console.toast.show({
    text: `${countOf(outcome.count, 'key')} ${job.kind === 'delete' ? 'deleted' : 'changed'}.`,
    undo,
  });
  if (job.kind === 'undo') return;
  const { keys } = console;
  const target = bytesFromText(transfer.target) ?? emptyBytes;
  if (job.exact) console.go(keys.keyAddress(target));
  else console.go(keys.folderAddress(job.kind === 'delete' ? parentOf(target) : target));
}

function exportContent(console: Console, exported: Export): TemplateResult {
  const { folder, format, upcase, file } = exported;
  const set = (options: Partial<Pick<Export, 'format' | 'upcase'>>) =>
    Object.assign(exported, options).update();
  const problems = file?.problems.map((problem) => failureText(problem)) ?? [];
  return html`
    <h2 id="dialog-title">Export ${folder === '' ? 'all keys' : html`<code>${folder}</code>`}</h2>
    <div class="bar">
      ${choice(formatField, formatLabels, format, (one) => set({ format: one }))}
      ${format === 'env' ? checkbox('Write db/host as DB_HOST', upcase, (checked) => set({ upcase: checked })) : nothing}
    </div>
    <pre class="plan file" tabindex="0" role="group" aria-label="Content of the file">${file?.text.slice(0, previewCharactersMax)}</pre>
    ${fault('dialog-fault', exported.fault ?? (problems.length === 0 ? undefined : listed(problems, '\n')))}
    <div class="bar">
      <p id="summary" role="status">${file?.name}${(file?.text.length ?? 0) > previewCharactersMax ? '; only its start is shown' : nothing}</p>
      <div class="actions">
        <button @click=${() => close(console)}>Close</button>
        <button class="primary" ?disabled=${file === undefined} @click=${() => file && download(file)}>${icon('export')}Download</button>
      </div>
    </div>`;
}

function download({ name, text }: ExportedFile): void {
  const href = URL.createObjectURL(new Blob([text], { type: 'application/octet-stream' }));
  Object.assign(document.createElement('a'), { href, download: name }).click();
  setTimeout(() => URL.revokeObjectURL(href), 60_000);
}
