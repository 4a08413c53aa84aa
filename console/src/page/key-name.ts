import { type ByteString, emptyBytes } from '@lockstep/client/internal/protocol';
import { html, type TemplateResult } from 'lit-html';
import { keyText } from './key-text.ts';

/** Renders a key without the `folder` that the page already shows. See {@link fullName}. */
export function keyName(key: ByteString, folder: ByteString = emptyBytes): TemplateResult {
  // A key may end with "/". Without the tag, "a/" would look like "a/a/" in the folder "a/".
  if (key === folder) return html`${fullName([keyText(key)])} <span class="tag">this folder</span>`;
  return fullName([keyText(key.slice(folder.length) as ByteString)]);
}

/**
 * Renders a name on as many lines as it needs. It is never truncated, because any part of it may
 * be all that tells production from staging.
 * @param parts the text of the name. The parts at odd indexes are highlighted.
 */
export function fullName(parts: readonly string[]): TemplateResult {
  let folderLeft = parts.join('').slice(0, -1).lastIndexOf('/') + 1;
  const content = parts.map((part, at) => {
    const inFolder = Math.max(0, folderLeft);
    folderLeft -= part.length;
    if (at % 2 === 1) return html`<mark>${breakable(part)}</mark>`;
    if (inFolder === 0) return breakable(part);
    return html`<span class="quiet">${breakable(part.slice(0, inFolder))}</span>${breakable(part.slice(inFolder))}`;
  });
  return html`<span class="full-name">${content}</span>`;
}

/** Prefers line breaks after "/" and "_", and marks spaces, which would be invisible at a line's end. */
function breakable(text: string): unknown[] {
  return text.split(/([/_ ])/).map((piece) => {
    if (piece === '/' || piece === '_') return html`${piece}<wbr>`;
    return piece === ' ' ? html`<span class="space"> </span>` : piece;
  });
}
