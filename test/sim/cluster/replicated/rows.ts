import type { SimulatedHost } from '../../agent/host.ts';
import { stateDirectory } from '../../control-plane/disk.ts';

export const volumeRoot = `${stateDirectory}/volumes`;

/** A row follows the one that its database wrote or found last, so all rows form a tree. */
export interface Row {
  readonly number: number;
  readonly atMs: number;
  readonly previous: Row | undefined;
  /** The whole file, when this is its last row. */
  readonly text: string;
}

export const noRow: Row = { number: 0, atMs: -Infinity, previous: undefined, text: '' };

/** Every row that any database has written. */
export class Rows {
  readonly #byText = new Map([['', noRow]]);

  get count(): number {
    return this.#byText.size - 1;
  }

  append(previous: Row, atMs: number): Row {
    const number = this.#byText.size;
    const row = { number, atMs, previous, text: `${previous.text}${number}\n` };
    this.#byText.set(row.text, row);
    return row;
  }

  /** Undefined if no database ever had this file. */
  lastOf(text: string): Row | undefined {
    return this.#byText.get(text);
  }
}

export function fileOf(directory: string): string {
  return `${directory}/_data/rows`;
}

export function textIn({ machine }: SimulatedHost, volume: string): string {
  return machine.disk.read(fileOf(`${volumeRoot}/${volume}`)) ?? '';
}

export function volumesOf({ disk }: SimulatedHost): string[] {
  return disk.driver.list(volumeRoot).filter((name) => !name.startsWith('.'));
}

/** The rows up to `last` that the file lacks, oldest first. */
export function missingFrom(text: string, last: Row): Row[] {
  const missing: Row[] = [];
  for (let row = last; !text.startsWith(row.text); row = row.previous ?? noRow) missing.push(row);
  return missing.toReversed();
}

export function describe(text: string): string {
  const rows = text.split('\n').filter(Boolean);
  return rows.length === 0 ? 'no rows' : `${rows.length} rows up to ${JSON.stringify(rows.at(-1))}`;
}
