/** Limits that keep parsing fast. Valid requests stay far below them. */
export const jsonBounds = { levelsMax: 1_000, valuesMax: 250_000, namesMax: 1_000 } as const;

/**
 * Returns why the JSON would be too slow to parse, or undefined if it is within the limits. Doesn't
 * check syntax.
 */
export function jsonRefusal(text: string): string | undefined {
  const { levelsMax, valuesMax, namesMax } = jsonBounds;
  if (text.length <= Math.min(levelsMax, valuesMax, namesMax)) return undefined;
  const names = new Set<string>();
  /** The start of the last string, until a colon makes it a field name. */
  let name = -1;
  let fields = 0;
  let levels = 0;
  let values = 0;
  for (let at = 0; at < text.length; at++) {
    switch (text.charCodeAt(at)) {
      case 0x22: // "
        name = at;
        at = closingQuote(text, at);
        break;
      case 0x3a: // :
        // The text is malformed, and parsing will stop here at the latest.
        if (name < 0 || ++fields > values) return undefined;
        // Count distinct names only after this many fields, so that most inputs skip the work.
        if (fields > namesMax) names.add(text.slice(name, at));
        name = -1;
        if (names.size > namesMax) return `it has more than ${namesMax} distinct field names`;
        break;
      case 0x5b: // [
      case 0x7b: // {
        values++;
        if (++levels > levelsMax) return `it is nested more than ${levelsMax} levels deep`;
        break;
      case 0x5d: // ]
      case 0x7d: // }
        levels--;
        break;
      case 0x2c: // ,
        values++;
        break;
    }
    if (values > valuesMax) return `it has more than ${valuesMax} values`;
  }
  return undefined;
}

/**
 * Returns the index of the quote that closes a JSON string, or the length of the text if the string
 * is not closed.
 */
export function closingQuote(text: string, open: number): number {
  for (let at = text.indexOf('"', open + 1); at >= 0; at = text.indexOf('"', at + 1)) {
    let escapes = 0;
    while (text.charCodeAt(at - 1 - escapes) === 0x5c) escapes++;
    if (escapes % 2 === 0) return at;
  }
  return text.length;
}
