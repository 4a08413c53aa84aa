import { type ByteString, bytesFromText, textFromBytes } from '@lockstep/client/internal/protocol';
import { html, nothing, type TemplateResult } from 'lit-html';
import { guard } from 'lit-html/directives/guard.js';
import { failureText } from '../page/failure-text.ts';
import { icon } from '../page/icons.ts';
import { keyText } from '../page/key-text.ts';
import { valueBox } from '../values/value-view.ts';
import type { SchemaScope, Validation } from './schema-check.ts';

const problemsShown = 5;

/** Says why the typed value would be rejected. */
export function objections(validation: Validation | undefined): TemplateResult {
  const { fault, problems } = validation ?? {};
  const faults = fault === undefined ? (problems?.map((one) => failureText(one)) ?? []) : [fault];
  return html`
    <div id="objections" class="verdict" role="status">${faults.slice(0, problemsShown).map((text) => html`<p class="fault">${icon('alert')}${text}</p>`)}</div>`;
}

/** Says that the typed value is valid. It goes below the buttons, so that it doesn't move them. */
export function approval(validation: Validation | undefined): TemplateResult {
  const isValid = validation?.problems?.length === 0;
  return html`
    <div id="approval" class="verdict" role="status">${isValid ? html`<p class="fits">${icon('check')}The value matches the schema.</p>` : nothing}</div>`;
}

/** Shows what the schemas say about a key. */
export function schemaBoxes(validation: Validation | undefined): unknown {
  return validation?.scopes.map((scope) => {
    const content = () => {
      const part = subschemaOf(scope, validation.key);
      return html`
        <h3>Schema <span class="quiet">for ${keyText(scope.folder)}${part === undefined ? '' : ' (this key only)'}</span></h3>
        ${valueBox(part ?? scope.schema, 'json', 'Schema')}`;
    };
    return html`<div class="value schema">${guard([scope.schema, validation.key], content)}</div>`;
  });
}

/**
 * Returns the part of a schema that describes one key. Undefined if `properties` doesn't list the
 * key, or that part uses `$ref`.
 */
function subschemaOf({ folder, schema }: SchemaScope, key: ByteString): ByteString | undefined {
  try {
    let part = JSON.parse(textFromBytes(schema) ?? '');
    for (const name of textFromBytes(key.slice(folder.length) as ByteString)?.split('/') ?? []) {
      part = part.properties[name];
    }
    const text = JSON.stringify(part);
    return text.includes('"$ref"') ? undefined : bytesFromText(text);
  } catch {
    return undefined;
  }
}
