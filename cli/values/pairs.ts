/** `a=b` as `{ a: 'b' }`. */
export function pairOf(text: string): Record<string, string> {
  const equals = text.indexOf('=');
  return equals < 0 ? { [text]: '' } : { [text.slice(0, equals)]: text.slice(equals + 1) };
}

/** What a flag gives that may stand there several times. */
export function pairsOf(texts: readonly string[] = []): Record<string, string> {
  return Object.assign({}, ...texts.map(pairOf)) as Record<string, string>;
}
