/** The gate runs a sample of a sweep's cases. A file whose name ends with `.full.test.ts` runs the rest. */
export type Part = 'sample' | 'rest';

/** Its multiples spread evenly without a period, so a sample does not keep missing the same step of a repeated sequence. */
const goldenRatio = (1 + Math.sqrt(5)) / 2;

/** The part that a sweep's case belongs to, if the sample has this share of the cases. */
export function partOf(index: number, share: number): Part {
  return (index * goldenRatio) % 1 < share ? 'sample' : 'rest';
}
