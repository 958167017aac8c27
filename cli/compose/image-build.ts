import type { Ulimit } from '../../proto/gen/tallship/v1/Ulimit.ts';

export interface ImageBuild {
  /** The build context: a directory, or the URL of a Git repository or an archive. */
  readonly directory: string;
  /** Its path or its text; `Dockerfile` in the context when absent. */
  readonly dockerfile?: string | Uint8Array;
  readonly tags: readonly string[];
  /** The service has no `image`, so the name is generated. */
  readonly hasDefaultName?: boolean;
  /** An argument without a value keeps the Dockerfile's default. */
  readonly args: Readonly<Record<string, string | undefined>>;
  readonly labels: Readonly<Record<string, string>>;
  readonly target?: string;
  /** `default`, `host`, `none` or a network's name. */
  readonly network?: string;
  /** For example `linux/arm64`. */
  readonly platform?: string;
  /** Alternatives to `platform`; the build node's own is preferred. */
  readonly platforms?: readonly string[];
  /** Whether to check registries for newer base images. */
  readonly pull: boolean;
  readonly noCache: boolean;
  readonly noCacheStages?: readonly string[];
  readonly contexts?: Readonly<Record<string, NamedContext>>;
  readonly secrets?: Readonly<Record<string, Uint8Array>>;
  /** Paths of SSH agent sockets or private keys by id; empty for `SSH_AUTH_SOCK`. */
  readonly ssh?: Readonly<Record<string, string>>;
  /** `name:address`. */
  readonly extraHosts?: readonly string[];
  readonly shmSizeBytes?: number;
  readonly ulimits?: readonly Ulimit[];
}

export interface NamedContext {
  readonly kind: 'directory' | 'url' | 'image' | 'service';
  readonly source: string;
}

export function isRemoteContext(text: string): boolean {
  return /^(?:(?:https?|git|ssh):\/\/|git@)/.test(text);
}
