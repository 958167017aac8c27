import type { IdMap } from '../host/index.ts';
import type { ContainerDefaults, ImageStore, Platform, Progress, RegistryAuth } from '../image/index.ts';
import type { ContainerConfig } from '../runtime/config.ts';
import type { Source } from './dockerfile/source.ts';

/** A path that a build step sees besides its root. */
export type StepMount =
  | { readonly type: 'bind'; readonly source: string; readonly target: string; readonly readOnly: boolean }
  | { readonly type: 'tmpfs'; readonly target: string; readonly sizeBytes?: number };

/** `default`, `none`, `host`, `container:ID` for that of a container, or the name or id of a network. */
export type StepNetwork = string;

/** Limits and the like, as containers have them. */
export type StepSettings = Pick<ContainerConfig, 'limits' | 'shmSizeBytes' | 'cgroupParent' | 'hostname'> & {
  /** `name:address` lines for `/etc/hosts`. */
  readonly extraHosts?: readonly string[];
};

/** One command of a build, run in a root that the build has mounted. */
export interface StepRequest {
  /** Unique; to name whatever the step needs while it runs. */
  readonly id: string;
  readonly rootDirectory: string;
  /** `Env`, `User` and `WorkingDir` for the command; names of users are looked up in the root. */
  readonly config: ContainerDefaults;
  readonly command: readonly string[];
  readonly mounts: readonly StepMount[];
  readonly network: StepNetwork;
  /** With all rights (`RUN --security=insecure`). */
  readonly privileged: boolean;
  /** Of the user namespace that the command runs in, and that the root's files belong to; the host's ids when absent. */
  readonly idMap?: IdMap | undefined;
  readonly stepSettings?: StepSettings;
  readonly onOutput: (chunk: Buffer, stream: 'stdout' | 'stderr') => void;
  readonly signal: AbortSignal;
}

/** Runs a step to its end and gives its exit code; leaves no process behind, also when aborted. The runtime brings it. */
export type StepRunner = (request: StepRequest) => Promise<number>;

export type BuildImages = Pick<
  ImageStore,
  | 'pull'
  | 'resolve'
  | 'list'
  | 'squash'
  | 'inspect'
  | 'tag'
  | 'create'
  | 'remove'
  | 'rootIds'
  | 'prepareRoot'
  | 'removeRoot'
  | 'commit'
  | 'copyFiles'
  | 'digestFiles'
  | 'unpackArchive'
>;

export interface BuilderOptions {
  /** Folder for the cache and for files of running builds, e.g. `/var/lib/tallship/build`. */
  readonly root: string;
  /** Folder in memory for secrets while a step uses them; in `root` when absent. */
  readonly runDirectory?: string;
  readonly images: BuildImages;
  readonly runStep: StepRunner;
  /** For commands that need nothing of the host's own; all have the host's ids when absent. */
  readonly userNamespace?: IdMap;
  readonly log?: { warn(details: object, message: string): void };
}

/** A folder of a client, whose files come as steps need them. */
export interface RemoteDirectory {
  bring(request: FileSyncRequest): Promise<void>;
}

export interface FileSyncRequest {
  /** Folder of this host that gets the files. Nobody else writes there; what is there already stays. */
  readonly into: string;
  /** Folder that outlives builds, for files that need not come twice. */
  readonly kept: string;
  /** Paths below the folder, with `*`, `?` and `[a-z]`; links are followed. Everything for none. */
  readonly paths: readonly string[];
  /** Lines of a .dockerignore. More may come: it is left out later. */
  readonly ignore: readonly string[];
  readonly signal: AbortSignal;
}

export interface BuildRequest {
  /**
   * A folder of this host or of a client; a tar archive of one, plain or compressed; or an address: of a git repository
   * (`…git#ref:folder`), of an archive, or of a Dockerfile alone.
   */
  readonly context: string | NodeJS.ReadableStream | RemoteDirectory;
  /** Where the Dockerfile is, with its own .dockerignore, when not in the context. */
  readonly dockerfileDirectory?: RemoteDirectory;
  /**
   * Further contexts by name, for `FROM`, `--from` and `from=`: each stands in place of an image or a stage of that name. A text is the
   * reference of an image, or an address as above.
   */
  readonly contexts?: ReadonlyMap<string, string | RemoteDirectory>;
  /** Path of the Dockerfile in the context; `Dockerfile` when absent. */
  readonly dockerfile?: string;
  /** The Dockerfile's text, when it is not in the context. */
  readonly dockerfileText?: string;
  readonly tags?: readonly string[];
  readonly buildArgs?: Readonly<Record<string, string>>;
  /** Name or number of the stage to build; the last when absent. */
  readonly target?: string;
  /** Runs all steps again, or those of the named stages. */
  readonly noCache?: boolean | readonly string[];
  /** Asks the registry for newer base images. */
  readonly pull?: boolean;
  readonly platform?: Platform;
  readonly labels?: Readonly<Record<string, string>>;
  /** Content by id, for `RUN --mount=type=secret`; undefined for an unknown one. */
  readonly secret?: (id: string, signal: AbortSignal) => Promise<Buffer | undefined>;
  /**
   * For `RUN --mount=type=ssh`: serves the SSH agent of that id at a socket of the given path until the signal aborts. False when there is
   * none.
   */
  readonly sshAgent?: (id: string, path: string, signal: AbortSignal) => Promise<boolean>;
  /** Network of RUN steps that name none. */
  readonly network?: StepNetwork;
  /** Merges all new layers into one. */
  readonly squash?: boolean;
  /** What to tell the registry of an image, named as in the Dockerfile. */
  readonly registryAuth?: (reference: string, signal: AbortSignal) => Promise<RegistryAuth | undefined>;
  /** What all RUN steps get besides. */
  readonly stepSettings?: StepSettings;
  /** What the client asks for and does not get, although nothing of the result depends on it: told with the progress. */
  readonly warnings?: readonly string[];
  readonly onProgress?: (progress: BuildProgress) => void;
  readonly signal?: AbortSignal;
}

/** What happens in a build, as it happens. Steps of independent stages are mixed. */
export type BuildProgress =
  | {
      readonly kind: 'step';
      /** From 1 to `total`, in the Dockerfile's order. */
      readonly step: number;
      readonly total: number;
      readonly stage: string;
      /** The instruction as written. */
      readonly text: string;
      /** `builder 2/5`: its number among the stage's instructions that make files; undefined for others. */
      readonly place: string | undefined;
    }
  | { readonly kind: 'cached'; readonly step: number }
  | { readonly kind: 'output'; readonly step: number; readonly stream: 'stdout' | 'stderr'; readonly data: Buffer }
  | { readonly kind: 'done'; readonly step: number }
  /** Without a reason the step was only stopped, because another had failed or the user wanted it. */
  | { readonly kind: 'failed'; readonly step: number; readonly reason?: string }
  | { readonly kind: 'warning'; readonly text: string }
  | ({ readonly kind: 'pull'; /** The FROM of the stage that needs it. */ readonly step: number } & Progress);

export interface BuildCacheEntry {
  readonly id: string;
  readonly description: string;
  readonly bytes: number;
  readonly createdMs: number;
  readonly lastUsedMs: number;
}

export interface CachePruneOptions {
  /** Also entries that were used lately; else those unused for a week. */
  readonly all?: boolean;
  /** Milliseconds for which an entry must have been unused, in place of the week. */
  readonly unusedMs?: number;
  /** Keeps the latest entries, up to this size together. */
  readonly keepBytes?: number;
  /** Keeps entries whose layers belong to a listed image, since deleting those frees nothing. */
  readonly keepShared?: boolean;
}

export interface Builder {
  /** Builds an image and gives its id. Errors are `AppError`s that name line and column of the Dockerfile. */
  buildImage(request: BuildRequest): Promise<string>;
  isBuilding(): boolean;
  cacheEntries(): readonly BuildCacheEntry[];
  pruneCache(
    options?: CachePruneOptions,
  ): Promise<{ readonly removed: readonly string[]; readonly bytesReclaimed: number }>;
}

/** The files that a build may use. */
export interface BuildContext {
  readonly folder: string;
  /** Lines of .dockerignore. */
  readonly ignore: readonly string[];
  readonly dockerfile: Source;
  /** Fetches the files at these paths into the directory; an empty list fetches all. */
  readonly bring: (paths: readonly string[]) => Promise<void>;
}
