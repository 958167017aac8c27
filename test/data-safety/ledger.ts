import { hosts, type Database, type Host } from './commands.ts';

/** What the writers of one database have reported. A writer is one run of a container, and numbers each row one above the highest that it sees. */
export class Ledger {
  readonly problems: string[] = [];
  /** The host that acknowledged the latest row. */
  host: Host = 'h1';
  /** Counts all acknowledgements, including those of rows that were given up. */
  count = 0;
  readonly #database: Database;
  /** The writer of each acknowledged row. */
  #rows = new Map<number, string>();
  #isGivenUp = false;

  constructor(database: Database) {
    this.#database = database;
  }

  get isGivenUp(): boolean {
    return this.#isGivenUp;
  }

  acknowledge(row: number, writer: string, host: string): void {
    const other = this.#rows.get(row);
    if (other !== undefined) this.#fail(`${writer} on ${host} runs on a copy that lacks row ${row} of ${other}`);
    this.#rows.set(row, writer);
    this.host = hosts.find((name) => name === host) ?? this.host;
    this.count += 1;
  }

  startedEmpty(writer: string, host: string): void {
    if (this.#rows.size > 0 && !this.#isGivenUp)
      this.#fail(`${writer} on ${host} started empty, after ${this.#rows.size} acknowledged rows`);
    this.#rows = new Map();
    this.#isGivenUp = false;
  }

  overlapped(writer: string, host: string): void {
    this.#fail(`${writer} on ${host} started while another server had the data directory`);
  }

  /** Runs a command that gives up the data by name. Unless it is refused, that allows one empty start. */
  async giveUp(command: () => Promise<string | undefined>): Promise<string | undefined> {
    const wasGivenUp = this.#isGivenUp;
    this.#isGivenUp = true;
    const refusal = await command();
    if (refusal !== undefined) this.#isGivenUp &&= wasGivenUp;
    return refusal;
  }

  /** Call this before reading the database. The result checks what was read against the rows that were acknowledged by now. */
  expectRows(): (found: ReadonlyMap<number, string>, integrity: string) => void {
    const expected = [...this.#rows];
    return (found, integrity) => {
      const lost = expected.filter(([row, writer]) => found.get(row) !== writer);
      if (lost.length > 0) this.#fail(`${lost.length} of ${expected.length} acknowledged rows are lost`);
      if (integrity !== 'ok') this.#fail(`the integrity check failed: ${integrity}`);
      this.#isGivenUp = false;
    };
  }

  /** Only the first problem is kept, because the others follow from it. */
  #fail(problem: string): void {
    if (this.problems.length === 0) this.problems.push(`${this.#database}: ${problem}`);
  }
}

export type Ledgers = Readonly<Record<Database, Ledger>>;

export function createLedgers(): Ledgers {
  return { postgres: new Ledger('postgres'), sqlite: new Ledger('sqlite') };
}

export function problemsOf(ledgers: Ledgers): string[] {
  return Object.values(ledgers).flatMap(({ problems }) => problems);
}
