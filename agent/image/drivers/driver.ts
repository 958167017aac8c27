import type { IdMap } from '../../host/index.ts';

/** The folders of one container's root. */
export interface RootLocation {
  /** The container's own folder; the driver may put anything into it. */
  readonly folder: string;
  /** The image's unpacked layers, topmost first, in overlayfs's format (whiteouts, opaque folders). Never written to. */
  readonly lower: readonly string[];
  /** For containers in a user namespace of their own. */
  readonly idMap?: IdMap | undefined;
  /** Most that the container may write; absent for no limit but the disk's. */
  readonly sizeBytes?: number | undefined;
}

/**
 * How a container gets a writable root on top of shared layers. All calls are idempotent: they are made again after crashes and
 * reboots.
 */
export interface RootDriver {
  /** Says what keeps this driver from working in that folder; throws an `AppError` that names the way out. */
  check(root: string): Promise<void>;
  prepare(place: RootLocation): Promise<{ readonly path: string; readonly mounted: boolean }>;
  /** Makes what the container changed readable again after a reboot, where that needs a mount. */
  reveal?(place: RootLocation): Promise<void>;
  release(place: RootLocation): Promise<void>;
  /** Deletes everything in the container's folder that `prepare` made, also what is half made. */
  remove(place: RootLocation): Promise<void>;
  /** Where the container's files are seen while it is prepared. */
  rootPath(place: RootLocation): string;
  /**
   * A folder with only what the container changed, in overlayfs's format, where the driver keeps one; others are compared file
   * by file.
   */
  changesPath(place: RootLocation): string | undefined;
  /** Deletes what the driver keeps per layer, for layers that are gone. Gets the names of all folders that are left. */
  collect?(layerDirectories: ReadonlySet<string>): Promise<void>;
}
