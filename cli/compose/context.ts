import { decodeText } from '../../proto/base/text/decode-text.ts';
import { Budget, limits } from './limits.ts';
import { FatalProblem, formatPosition, type SourcePosition, type Problem, type Report } from './tree.ts';
import { VariableLog } from './variable-log.ts';
import type { Parsed } from '../values/parsed.ts';

/** Reads a Compose or env file. It may stop reading once the content is longer than `limits.fileBytes`. */
export type ReadFile = (path: string) => Parsed<Uint8Array> & { readonly isMissing?: boolean };

export type LoadResult<T> =
  | ({ readonly ok: true; readonly warnings: readonly Problem[] } & T)
  | { readonly ok: false; readonly problems: readonly Problem[] };

/** What the stages of one load share: file access, the size budget, and the errors and warnings so far. */
export class LoadContext {
  readonly budget = new Budget();
  readonly variables: VariableLog;
  readonly #read: ReadFile;
  readonly #problems = new Map<string, Problem>();
  readonly #warnings = new Map<string, Problem>();

  constructor(read: ReadFile, variables = new VariableLog()) {
    this.variables = variables;
    this.#read = read;
  }

  get failed(): boolean {
    return this.#problems.size > 0;
  }

  readonly problem: Report = (at, message) => {
    if (this.#problems.size >= limits.problems) throw new FatalProblem(at, 'too many errors; stopping here');
    this.#problems.set(`${formatPosition(at)} ${message}`, { at, message });
  };

  readonly warning: Report = (at, message) =>
    void this.#warnings.set(`${formatPosition(at)} ${message}`, { at, message });

  /**
   * Runs `work` and returns its value with the warnings, or else the reported problems. `work` returns undefined when it stops after
   * reporting a problem.
   */
  run<T extends object>(work: () => T | undefined): LoadResult<T> {
    const fatal: Problem[] = [];
    try {
      const value = work();
      if (value !== undefined && !this.failed) return { ...value, ok: true, warnings: [...this.#warnings.values()] };
    } catch (error) {
      if (!(error instanceof FatalProblem)) throw error;
      fatal.push({ at: error.at, message: error.message });
    }
    return { ok: false, problems: [...[...this.#problems.values()].toSorted(byPosition), ...fatal] };
  }

  /** Returns the reason if a file is missing, and undefined if it exists, even if it cannot be read. */
  whyMissing(path: string): string | undefined {
    const file = this.#read(path);
    return !file.ok && file.isMissing ? file.reason : undefined;
  }

  /** A file's text; empty when it is optional and missing. `from` is where another file refers to it. */
  text(path: string, from?: SourcePosition, required = true): string {
    const file = this.#read(path);
    if (file.ok) return this.#decode(path, file.value);
    if (!required && file.isMissing) return '';
    if (from === undefined) throw new FatalProblem({ file: path, line: 0, column: 0 }, file.reason);
    throw new FatalProblem(from, `cannot read ${path}: ${file.reason}`);
  }

  #decode(file: string, bytes: Uint8Array): string {
    const text = decodeText(bytes.subarray(0, limits.fileBytes));
    const positionOf = (offset: number): SourcePosition => ({
      file,
      line: text.slice(0, offset).split('\n').length,
      column: 1,
    });
    if (bytes.length > limits.fileBytes) {
      throw new FatalProblem(
        positionOf(text.length),
        `the file exceeds the limit of ${limits.fileBytes / 2 ** 20} MiB`,
      );
    }
    if (text.includes('\0')) {
      throw new FatalProblem(positionOf(text.indexOf('\0')), 'the file contains a NUL byte; save it as UTF-8 text');
    }
    if (text.includes('\uFFFD')) {
      this.warning(positionOf(text.indexOf('\uFFFD')), 'invalid UTF-8 is read as U+FFFD; save the file as UTF-8');
    }
    return text.includes('\n') ? text : text.replaceAll('\r', '\n');
  }
}

function byPosition({ at: a }: Problem, { at: b }: Problem): number {
  return a.file === b.file ? a.line - b.line || a.column - b.column : a.file < b.file ? -1 : 1;
}
