import type { Clock } from '../../proto/base/index.ts';
import type { Attachments } from '../worker/attachments/index.ts';
import type { Builder } from '../build/types.ts';
import type { CgroupController } from '../host/index.ts';
import type { ImageStore } from '../image/index.ts';
import type { HostNetwork } from '../network/index.ts';
import type { Runtime } from '../runtime/index.ts';
import type { VolumeStore } from '../volume/index.ts';
import type { PruneGuard, RemoteVolumes } from '../worker/disk/index.ts';
import type { CommandPorts } from './containers/commands.ts';
import type { EventHub } from './events/event-hub.ts';
import type { ServerLog } from './http/server.ts';

/** The part of the host's networks that the API shows and changes. */
export type ApiNetworks = Pick<HostNetwork, 'listNetworks' | 'inspectNetwork' | 'createNetwork' | 'removeNetwork'>;

/** The information about this host and agent that the API reports. */
export interface HostDescription {
  /** The Tallship version, such as `0.1.0`. */
  readonly version: string;
  /** The persistent ID of this host. */
  readonly id: string;
  /** The agent's data directory, such as `/var/lib/tallship`. */
  readonly rootDirectory: string;
  /** The runtime's directory in memory, where the small files of running containers are. */
  readonly runDirectory: string;
  /** The storage driver: `overlay2`, `btrfs` or `vfs`. */
  readonly storageDriver: string;
  readonly logDriver: string;
  readonly labels: readonly string[];
  /** The node's generic resources, as written in agent.yaml. */
  readonly genericResources?: readonly string[];
  /** The name of the OCI runtime, such as `crun`. */
  readonly runtime: string;
  readonly cgroupVersion: '1' | '2';
  readonly cgroupControllers: readonly CgroupController[];
  readonly hasAppArmor?: boolean;
  /** Docker Hub's credentials key; absent when another registry is the default. */
  readonly indexServer?: string;
  readonly insecureRegistries: readonly string[];
  readonly mirrors: readonly string[];
}

/**
 * The names that clients may use for the host's OCI runtime. `runc` is always accepted, because it is Docker's name for the default
 * runtime.
 */
export function runtimeNames({ runtime }: HostDescription): string[] {
  return [...new Set([runtime, 'runc'])];
}

/** The agent components that the API's handlers use. */
export interface ApiContext extends Pick<CommandPorts, 'findRunner' | 'isLocked'> {
  readonly runtime: Runtime;
  readonly images: ImageStore;
  readonly volumes: VolumeStore;
  readonly pruneGuard: Pick<PruneGuard, 'keptVolumes' | 'keptImages'>;
  readonly networks: ApiNetworks;
  /** Looks up volumes on other nodes. Absent if this agent cannot be part of a cluster. */
  readonly remoteVolumes?: RemoteVolumes;
  /** Looks up cluster networks. Absent if this agent cannot be part of a cluster. */
  readonly attachments?: Pick<Attachments, 'findNetwork'>;
  readonly builder: Builder;
  readonly host: HostDescription;
  readonly events: EventHub;
  readonly log: ServerLog;
  readonly clock: Clock;
}
