import type { Clock } from '../../proto/base/index.ts';
import type { KeyedLock } from '../../proto/base/keyed-lock.ts';
import type { HostFacts, IdMap } from '../host/index.ts';
import type { TarSink } from '../image/tar/reader.ts';
import type { ImageStore } from '../image/types.ts';
import type { ContainerLogs } from '../logs/types.ts';
import type { ContainerNetwork } from '../network/types.ts';
import type { VolumeStore } from '../volume/types.ts';
import type { Events } from './events.ts';
import type { HostDefaults } from './host-defaults.ts';
import type { Tools } from './processes/conmon.ts';
import type { AppArmor } from './security/apparmor.ts';
import type { SeccompProfiles } from './security/seccomp-profiles.ts';
import type { SeccompCache } from './security/seccomp-cache.ts';
import type { Paths } from './paths.ts';
import type { ContainerTable } from './container-table.ts';

/** The subset of pino's logger that the runtime uses. */
export type RuntimeLog = Record<'info' | 'warn' | 'error', (details: object, message: string) => void>;

export type RuntimeImages = Pick<
  ImageStore,
  'inspect' | 'prepareRoot' | 'visitRoot' | 'releaseRoot' | 'removeRoot' | 'rootIds'
>;

export type RuntimeVolumes = Pick<
  VolumeStore,
  'ensure' | 'reserve' | 'mount' | 'hold' | 'release' | 'remove' | 'find' | 'data' | 'driver' | 'databaseIn'
>;

/** Parses a tar archive. Injected, because the tar codec belongs to the image store. */
export type ArchiveReader = (sink: TarSink) => { write(chunk: Buffer): void; finish(): void };

/** The dependencies and state that the runtime's modules share. */
export interface Context {
  readonly paths: Paths;
  readonly tools: Tools;
  readonly containers: ContainerTable;
  readonly events: Events;
  /** Serializes the changes to each container. A lock is never held while waiting for a process to end. */
  readonly locks: KeyedLock;
  readonly images: RuntimeImages;
  readonly volumes: RuntimeVolumes;
  readonly readArchive: ArchiveReader;
  readonly network: ContainerNetwork;
  readonly logs: ContainerLogs;
  readonly log: RuntimeLog;
  readonly facts: HostFacts;
  readonly appArmor: AppArmor;
  readonly seccomp: SeccompProfiles;
  readonly seccompCache: SeccompCache;
  /** The path of a static init binary that reaps children, or undefined if none is installed. */
  readonly initPath: string | undefined;
  readonly cgroupParent: string;
  readonly defaults: HostDefaults;
  /** The default user namespace mapping, for containers that do not ask for the host's user namespace. */
  readonly userNamespace?: IdMap;
  readonly bindSource?: BindSourceResolver;
  readonly clock: Clock;
}

/** The current time in the API's format. */
export function timestamp(clock: Clock): string {
  return new Date(clock.now()).toISOString().replace('Z', '000000Z');
}

/** Maps a bind mount's source to the host path that is really mounted. */
export type BindSourceResolver = (source: string, isTask: boolean) => string;
