import { listSome } from './list-some.ts';

export interface UnmatchedRemoval {
  /** The flag's long name, such as `--label-rm`. */
  readonly flag: string;
  readonly value: string;
  /** The object that the command changes, such as `node vm1`. */
  readonly subject: string;
  /** The entries that the flag could have removed. */
  readonly present: readonly string[];
}

const listedMax = 20;

/** The warning for a `--x-rm` flag that matches nothing. It is not an error, because scripts repeat removals. */
export function describeUnmatchedRemoval({ flag, value, subject, present }: UnmatchedRemoval): string {
  return `${flag} ${value} removed nothing; ${subject} has ${present.length === 0 ? 'none' : listSome(present, listedMax)}`;
}

/** The warnings for the keys of `--label-rm` that are not among `labels`. */
export function unmatchedLabels(
  subject: string,
  labels: Readonly<Record<string, string>>,
  removed: readonly string[],
): string[] {
  const present = Object.keys(labels);
  return [...new Set(removed)]
    .filter((key) => !present.includes(key))
    .map((value) => describeUnmatchedRemoval({ flag: '--label-rm', value, subject, present }));
}
