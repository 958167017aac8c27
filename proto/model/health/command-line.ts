/** A command line that is safe to paste, whatever the names in it are. */
export function tsctl(...words: readonly string[]): string {
  const quote = (word: string): string => (/^[\w.:/=-]+$/.test(word) ? word : `'${word.replaceAll("'", "'\\''")}'`);
  return ['tsctl', ...words.map(quote)].join(' ');
}
