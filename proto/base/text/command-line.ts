/** Quotes a word for a POSIX shell, unless it needs no quotes. A leading `=` needs them, because zsh expands it. */
export function quoteForShell(word: string): string {
  return /^(?!=)[\w./:@=+-]+$/.test(word) ? word : `'${word.replaceAll("'", String.raw`'\''`)}'`;
}

/** A `tsctl` command line that is safe to paste or to run in a script, whatever the names in it are. */
export function tsctl(...words: readonly string[]): string {
  return ['tsctl', ...words].map(quoteForShell).join(' ');
}

/** A `tsctl` command line in backticks, for use within a sentence. */
export function command(...words: readonly string[]): string {
  return `\`${tsctl(...words)}\``;
}
