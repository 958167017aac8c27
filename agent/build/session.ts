import { createHash, randomBytes } from 'node:crypto';
import { closeSync, mkdirSync, readlinkSync } from 'node:fs';
import { join } from 'node:path';
import { openFlags, openInside } from '../host/index.ts';
import type { IdMap } from '../host/index.ts';
import type { KeyedLock } from '../../proto/base/keyed-lock.ts';
import type { BuildCache } from './cache.ts';
import type { StagePlan } from './dockerfile/stages.ts';
import type { BuildContext, BuildImages, BuildProgress, BuildRequest, StepRunner } from './types.ts';

/** What all steps of one build share. */
export interface Session {
  readonly id: string;
  /** Folder for files of this build; goes with it. */
  readonly scratch: string;
  /** As `scratch`, but in memory: for what may not come to lie on a disk. */
  readonly memory: string;
  /** Files that clients have sent, so that they need not come again. */
  readonly keptFiles: string;
  /** Folders of `RUN --mount=type=cache`, shared by all builds. */
  readonly cacheMounts: string;
  /** Those of them that a step has for itself now, across all builds. */
  readonly usedMounts: Set<string>;
  readonly request: BuildRequest;
  readonly context: BuildContext;
  readonly plan: StagePlan;
  readonly escape: string;
  readonly images: BuildImages;
  readonly cache: BuildCache;
  readonly runStep: StepRunner;
  readonly userNamespace: IdMap | undefined;
  readonly roots: ReadableRoots;
  /** Images that go with the build. */
  readonly ownImages: Set<string>;
  /** One runner per key and per locked cache mount, across all builds. */
  readonly locks: KeyedLock;
  readonly signal: AbortSignal;
  readonly report: (progress: BuildProgress) => void;
  /** Number of all instructions that are carried out. */
  readonly totalSteps: number;
  /** Milliseconds since 1970 for everything that is made (`SOURCE_DATE_EPOCH`); undefined for now. */
  readonly epochMs: number | undefined;
  /** `TARGETPLATFORM` and the like, for an ARG that asks for them. */
  readonly platformArgs: ReadonlyMap<string, string>;
  /** Build arguments that an ARG asked for. */
  readonly usedArgs: Set<string>;
}

/** Roots that steps read from: made once per build, and thrown away with it. */
export class ReadableRoots {
  readonly #images: BuildImages;
  readonly #prefix: string;
  readonly #roots = new Map<string, Promise<{ readonly path: string }>>();

  constructor(images: BuildImages, prefix: string) {
    this.#images = images;
    this.#prefix = prefix;
  }

  /** The folder that shows an image's files. */
  async of(image: string): Promise<string> {
    return await this.open(image, (id) => this.#images.prepareRoot(id, image));
  }

  /** The root that `make` makes of this id, by a name of its own. */
  async open(name: string, make: (id: string) => Promise<{ readonly path: string }>): Promise<string> {
    const id = `${this.#prefix}-view-${keyOf(name).slice(0, 24)}`;
    const root = this.#roots.get(id) ?? make(id);
    this.#roots.set(id, root);
    return (await root).path;
  }

  async close(): Promise<void> {
    await Promise.all([...this.#roots.keys()].map((id) => this.#images.removeRoot(id)));
  }
}

/** What the user gave for an ARG. Names are the Dockerfile's, so `constructor` is one like any other. */
export function buildArgOf({ buildArgs = {} }: BuildRequest, name: string): string | undefined {
  return Object.hasOwn(buildArgs, name) ? buildArgs[name] : undefined;
}

/** A key for the cache: equal parts give equal keys. */
export function keyOf(...parts: readonly unknown[]): string {
  return createHash('sha256').update(JSON.stringify(parts)).digest('hex');
}

/** A new empty folder of the build. */
export function scratchDirectory({ scratch }: Pick<Session, 'scratch'>): string {
  const folder = join(scratch, randomBytes(6).toString('hex'));
  mkdirSync(folder, { recursive: true });
  return folder;
}

/** The real place of a path in a folder whose content is not to be trusted: no link in it leads to the host's own files. */
export function resolveInRoot(root: string, path: string): string {
  const descriptor = openInside(root, path, openFlags.path);
  try {
    return readlinkSync(`/proc/self/fd/${descriptor}`);
  } finally {
    closeSync(descriptor);
  }
}
