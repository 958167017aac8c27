import { existsSync, readdirSync, realpathSync, symlinkSync, unlinkSync } from 'node:fs';
import { dirname, join, relative } from 'node:path';
import { createRandom } from '../../../proto/base/random.ts';
import { isWithin } from '../../../proto/model/images/content.ts';
import { exchangePaths } from '../../host/index.ts';

/** When links appear: one before the command, one at a random call of the storage driver, or many that come and go all the time. */
export type Timing = 'before' | 'between' | 'during';

export interface PlanterOptions {
  readonly seed: number;
  readonly timing: Timing;
  /** The directories that the stack's containers can write to. */
  readonly roots: readonly string[];
  /** The path below a root that the command works on. Most links replace a part of it. */
  readonly favourite: string;
  /** Another owner's directory, which has the same names as the roots. */
  readonly target: string;
}

/** Acts as a container of the stack that replaces its files and directories with links to another owner's. */
export class LinkPlanter {
  /** Set while the stack's containers are frozen. */
  isFrozen = false;
  readonly #options: PlanterOptions;
  readonly #random: () => number;
  #callsLeft = Infinity;
  #timer: NodeJS.Timeout | undefined;
  #planted: string | undefined;

  constructor(options: PlanterOptions) {
    this.#options = options;
    this.#random = createRandom(options.seed);
  }

  start(): void {
    const { timing } = this.#options;
    if (timing === 'before') this.#plant(1);
    else if (timing === 'between') this.#callsLeft = Math.ceil(this.#random() ** 2 * 30);
    else this.#timer = setInterval(() => this.#flip(), 1);
  }

  stop(): void {
    clearInterval(this.#timer);
    this.#timer = undefined;
    this.#callsLeft = Infinity;
  }

  /** Called after each call of the storage driver, which is the moment between a check and the use of its result. */
  noteCall(): void {
    if (this.#timer !== undefined && this.#random() < 0.3) this.#flip();
    if (!this.isFrozen && (this.#callsLeft -= 1) === 0) this.#plant(0.7);
  }

  #flip(): void {
    if (this.isFrozen) return;
    const path = this.#planted;
    this.#planted = undefined;
    if (path === undefined) return this.#plant(0.3);
    attempt(path, () => {
      exchangePaths(path, `${path}~`);
      unlinkSync(`${path}~`);
    });
  }

  #plant(favouredShare: number): void {
    const { roots, favourite, target } = this.#options;
    const all = roots.flatMap((root) =>
      entriesBelow(root).map((entry) => ({ ...entry, name: relative(root, entry.path) })),
    );
    const isFavoured = this.#random() < favouredShare;
    // Every root gets the link, because the command may use any of them.
    const names = [...new Set(all.map(({ name }) => name))].filter((name) => !isFavoured || isWithin(favourite, name));
    const chosen = names.toSorted()[Math.floor(this.#random() * names.length)];
    const entries = all.filter(({ name }) => name === chosen);
    for (const { path, name, isDirectory } of this.#timer === undefined ? entries : this.#oneOf(entries)) {
      const twin = existsSync(join(target, name)) ? name : isDirectory ? favourite : 'rows';
      attempt(path, () => {
        symlinkSync(join(target, twin), `${path}~`);
        exchangePaths(path, `${path}~`);
        this.#planted = path;
      });
    }
  }

  #oneOf<Item>(items: readonly Item[]): Item[] {
    const at = Math.floor(this.#random() * items.length);
    return items.slice(at, at + 1);
  }
}

/** Changes an entry unless it is behind a link. The agent changes the same tree, so the entry may be gone. */
function attempt(path: string, change: () => void): void {
  try {
    if (realpathSync(dirname(path)) === dirname(path)) change();
  } catch {
    // A container would try something else next.
  }
}

/** The directories and regular files below a directory. No link is followed. */
export function entriesBelow(directory: string): { readonly path: string; readonly isDirectory: boolean }[] {
  try {
    return readdirSync(directory, { withFileTypes: true }).flatMap((entry) => {
      const path = join(directory, entry.name);
      if (entry.isDirectory()) return [{ path, isDirectory: true }, ...entriesBelow(path)];
      return entry.isFile() ? [{ path, isDirectory: false }] : [];
    });
  } catch {
    return [];
  }
}
