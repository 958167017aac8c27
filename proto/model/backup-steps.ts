/** What the leader has agents do for backups. */
import type { BackupItem, BackupRun, RepositoryKeys } from './backups.ts';
import type { StepProtocol } from './steps.ts';

/** An item of data or a dump, before it is saved. */
export interface CaptureRequest {
  readonly item: BackupItem;
  readonly freezeTimeoutMs: number;
  /** An earlier snapshot of the same files, which did not change while it was made. restic need not read them again. */
  readonly parentId?: string | undefined;
  /** The paths in it that deploys write project files to. */
  readonly projectPaths?: readonly string[];
  readonly dump?: { readonly taskId: string; readonly command: readonly string[]; readonly timeoutMs: number };
}

export type RepositoryAction =
  | { readonly action: 'init'; readonly mayCreate: boolean }
  /** Proves that this node can write to the repository. */
  | { readonly action: 'check' }
  /** Removes the locks that this node has left behind, and says which of the content it holds. */
  | { readonly action: 'prepare'; readonly digests: readonly string[] }
  /** Each item succeeds or fails by itself. */
  | { readonly action: 'save'; readonly runId: string; readonly requests: readonly CaptureRequest[] }
  | { readonly action: 'commit'; readonly run: BackupRun }
  /** Reads the manifests of this cluster, apart from the known ones. */
  | { readonly action: 'list'; readonly knownManifestIds: readonly string[] }
  /** Removes these runs, those that never got a manifest, and what failed attempts added to `latest`. */
  | {
      readonly action: 'forget';
      readonly runIds: readonly string[];
      readonly latest?: BackupRun;
      readonly prune: boolean;
    }
  | { readonly action: 'verify'; readonly readPercent: number };

export interface RepositoryAccess {
  readonly repository: RepositoryKeys;
  readonly clusterId: string;
  /** Any other repository at the target is refused. Empty while it is being configured. */
  readonly repositoryId: string;
  /** The step is paired with `serve` on the node that has the directory. */
  readonly isLinked: boolean;
}

export type BackupStep =
  | (RepositoryAction & RepositoryAccess)
  | { readonly action: 'serve'; readonly path: string }
  /** Leaves a file in the directory, looks for it, or removes it. That tells a shared directory from several with one path. */
  | { readonly action: 'probe'; readonly path: string; readonly token: string; readonly mode: ProbeMode };

export type ProbeMode = 'write' | 'read' | 'remove';

export interface BackupReply {
  /** For `init` and `check`. */
  readonly repositoryId?: string;
  /** For `init`. A `foreign` repository has another key. */
  readonly found?: 'opened' | 'created' | 'missing' | 'foreign';
  /** For `prepare`. */
  readonly digests?: readonly string[];
  /** For `save`. */
  readonly items?: readonly BackupItem[];
  /** For `commit` and `list`. */
  readonly runs?: readonly BackupRun[];
  /** For `list`: all of them. */
  readonly manifestIds?: readonly string[];
  /** For `verify`. */
  readonly errors?: readonly string[];
  /** For `probe`. */
  readonly directory?: 'missing' | 'separate' | 'marked';
  /** For `probe`: the directory is on the file system of the agent's state. */
  readonly isOnStateDisk?: boolean;
}

export const backupProtocol: StepProtocol<BackupStep, BackupReply> = { address: 'backup.v1' };
