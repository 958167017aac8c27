/** Makes permission bits out of the present ones. */
export type ModeChange = (mode: number, isDirectory: boolean) => number;

const affectedBy: Readonly<Record<string, number>> = { u: 0o4700, g: 0o2070, o: 0o1007, a: 0o7777 };
const bitsOf: Readonly<Record<string, number>> = { r: 0o444, w: 0o222, x: 0o111, s: 0o6000, t: 0o1000 };
const shifts: Readonly<Record<string, number>> = { u: 6, g: 3, o: 0 };

export function isOctalMode(text: string): boolean {
  return /^[0-7]{1,4}$/.test(text);
}

/** A change as chmod(1) takes it: octal digits, or clauses such as `u=rwX,go-w`. Undefined for what is neither. */
export function parseModeChange(text: string): ModeChange | undefined {
  if (isOctalMode(text)) return () => Number.parseInt(text, 8);
  const clauses = text.split(',').map((clause) => /^([ugoa]*)((?:[-+=](?:[ugo]|[rwxXst]*))+)$/.exec(clause));
  const steps = clauses.flatMap((clause): ModeChange[] => {
    const [, who = '', actions = ''] = clause ?? [];
    const affected = (who || 'a').split('').reduce((sum, one) => sum | (affectedBy[one] ?? 0), 0);
    return Array.from(actions.matchAll(/([-+=])([^-+=]*)/g), ([, operator = '', what = '']) => (mode, isDirectory) => {
      const bits = affected & wantedBits(what, mode, isDirectory);
      if (operator === '-') return mode & ~bits;
      return (operator === '=' ? mode & ~affected : mode) | bits;
    });
  });
  if (clauses.includes(null)) return undefined;
  return (mode, isDirectory) => steps.reduce((result, step) => step(result, isDirectory), mode);
}

/** `X` is `x` for directories, and for files that somebody may execute already; `u`, `g` and `o` stand for what these may do. */
function wantedBits(what: string, mode: number, isDirectory: boolean): number {
  const shift = shifts[what];
  if (shift !== undefined) return ((mode >> shift) & 7) * 0o111;
  const executable = isDirectory || (mode & 0o111) !== 0;
  return what.split('').reduce((sum, one) => sum | (bitsOf[one] ?? (executable ? 0o111 : 0)), 0);
}
