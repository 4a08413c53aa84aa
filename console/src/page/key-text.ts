/** Spells out keys so that different keys have different text. */
import { type ByteString, bytesFromText, textFromBytes } from '@lockstep/client/internal/protocol';
import { escapeCharacters, hex, nameText } from './previews.ts';

/** Literal text that could be mistaken for one of the escapes below. */
const escapeLookalikes = /\\(?=[ux]\{)|␣/g;

/** Spaces at either end of a name, and runs of spaces, which browsers collapse. */
const hiddenSpaces = /^ +| {2,}| $/g;

/**
 * Characters that are blank or have no glyph, besides those that `nameText` escapes. Emoji and
 * ideographs need variation selectors, so those count only where they have no effect.
 */
const blankCharacters =
  /(?![\p{Cf}\p{VS}])[\p{DI}\p{Co}\u2800]|(?<![\p{ExtPict}\p{Ideo}])\p{VS}(?!\u20e3)/gu;

/** Cyrillic and Greek letters that look like Latin ones. */
const homoglyph = '[аеорсухіјѕАВЕКМНОРСТХІЈЅοΑΒΕΖΗΙΚΜΝΟΡΤΥΧ]';
// Only next to a Latin letter, so an all-Cyrillic key can still pass for its Latin twin.
const homoglyphsInLatin = new RegExp(`(?<=[A-Za-z])${homoglyph}|${homoglyph}(?=[A-Za-z])`, 'g');

/** A character with its combining marks, or a Hangul syllable spelled with separate letters. */
const combiningSequence = /\P{M}[\p{M}\u1160-\u11ff]*/gu;

/**
 * Returns a key as one line of text. Anything that can't be seen is escaped as `\u{200b}` or `␣`,
 * and a path segment that isn't valid UTF-8 is written as `\x{ff01}`.
 */
export function keyText(key: ByteString): string {
  if (/^[\w./:-]*$/.test(key)) return key;
  return (key.split('/') as ByteString[]).map(segmentText).join('/');
}

/** Like {@link keyText}, for a key that is already decoded. */
export function decodedKeyText(key: string): string {
  const bytes = bytesFromText(key);
  return bytes === undefined ? nameText(key) : keyText(bytes);
}

function segmentText(segment: ByteString): string {
  const text = textFromBytes(segment);
  if (text === undefined) return `\\x{${hex(segment)}}`;
  const escaped = text
    .replace(escapeLookalikes, escapeCharacters)
    .replace(combiningSequence, escapeUnlessNormalized)
    .replace(blankCharacters, escapeCharacters)
    .replace(homoglyphsInLatin, escapeCharacters);
  return nameText(escaped).replace(hiddenSpaces, (spaces) => '␣'.repeat(spaces.length));
}

/** "é" can be one character or two. Only the usual form, NFC, is shown as it is. */
function escapeUnlessNormalized(sequence: string): string {
  return sequence === sequence.normalize()
    ? sequence
    : sequence.replace(/\P{ASCII}/gu, escapeCharacters);
}
