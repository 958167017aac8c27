/** Lists up to `max` items and counts the rest, as in `a, b and 3 more`. */
export function listSome(items: readonly string[], max: number): string {
  return items.slice(0, max).join(', ') + (items.length > max ? ` and ${items.length - max} more` : '');
}
