const segmenter = new Intl.Segmenter('en');

/** Replaces the middle of a long text with an ellipsis. Both ends stay, because similar names usually differ at one of them. */
export function elide(text: string, lengthMax: number): string {
  if (text.length <= lengthMax) return text;
  const characters = Array.from(segmenter.segment(text), ({ segment }) => segment);
  if (characters.length <= lengthMax) return text;
  const tail = Math.floor(lengthMax / 2);
  return `${characters.slice(0, lengthMax - tail - 1).join('')}…${characters.slice(-tail).join('')}`;
}

/**
 * Returns a function that gives each of `names` the first of its `forms` that no other name has too. A name without such a form stays
 * whole, so different names never look the same.
 */
export function shortener(
  names: readonly string[],
  forms: (name: string) => readonly string[],
): (name: string) => string {
  const all = new Map(names.map((name) => [name, new Set([...forms(name), name])]));
  const uses = Map.groupBy(
    [...all.values()].flatMap((own) => [...own]),
    (form) => form,
  );
  return (name) => [...(all.get(name) ?? [])].find((form) => form !== '' && uses.get(form)?.length === 1) ?? name;
}
