/** Quotes a string as a single shell word, if it needs quoting. */
export function shellQuoted(word: string): string {
  // zsh expands a word that begins with "=".
  return /^(?!=)[\w./:@%+=,-]+$/.test(word) ? word : singleQuoted(word);
}

/** Quotes a string as a single shell word, even if it needs no quoting. */
export function singleQuoted(word: string): string {
  return `'${word.replaceAll("'", "'\\''")}'`;
}
