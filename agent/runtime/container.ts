import type { Endpoint, PortBinding } from '../network/types.ts';
import type { ContainerConfig } from './config.ts';

export type ContainerStatus = 'created' | 'running' | 'paused' | 'restarting' | 'removing' | 'exited' | 'dead';

export type HealthStatus = 'none' | 'starting' | 'healthy' | 'unhealthy';

export interface HealthProbe {
  /** When the probe started and ended, in RFC 3339 format with nanoseconds. */
  readonly start: string;
  readonly end: string;
  readonly exitCode: number;
  /** The probe's output, truncated to 4096 bytes. */
  readonly output: string;
}

export interface Health {
  readonly status: HealthStatus;
  readonly failingStreak: number;
  /** The results of the last five probes. */
  readonly log: readonly HealthProbe[];
}

/** A container's mount with its resolved source. */
export interface MountPoint {
  readonly type: 'bind' | 'volume' | 'tmpfs' | 'image';
  /** The volume's name or the image's ID; empty for other mount types. */
  readonly name: string;
  readonly source: string;
  readonly destination: string;
  readonly driver: string;
  readonly readOnly: boolean;
  readonly propagation: string;
}

/** An immutable snapshot of a container, replaced on every change. */
export interface Container {
  /** The container's ID, which has 64 hexadecimal digits. */
  readonly id: string;
  readonly name: string;
  /** The request merged with the image's own configuration. */
  readonly config: ContainerConfig;
  /** Digest of the image's configuration, `sha256:…`. */
  readonly imageId: string;
  readonly status: ContainerStatus;
  /** The host PID of the main process; 0 when not running. */
  readonly pid: number;
  /** The exit code of the last run. For a process killed by a signal, it is 128 plus the signal number. */
  readonly exitCode: number;
  readonly oomKilled: boolean;
  /** Why the last start failed; empty otherwise. */
  readonly error: string;
  /** The kind of fault that `error` describes, if the host has ended the last run. */
  readonly exitFault?: 'host-went-down' | 'host-shut-down' | undefined;
  /** Timestamps in ISO 8601 format and UTC. Each is empty if its event has not happened. */
  readonly createdAt: string;
  readonly startedAt: string;
  readonly finishedAt: string;
  /** Restarts by the restart policy since the last manual start. */
  readonly restartCount: number;
  /** The health check's state; absent if the container has no health check. */
  readonly health?: Health;
  readonly mounts: readonly MountPoint[];
  readonly endpoints: readonly Endpoint[];
  readonly ports: readonly PortBinding[];
  /** The path of the network namespace. It is empty if the container is not running or uses the host's network. */
  readonly sandboxPath: string;
  /** The program of the main process, and its arguments. */
  readonly path: string;
  readonly args: readonly string[];
  /**
   * The AppArmor profile of the last run. Absent before the first run, and for a run started by an agent version that had no default
   * profile.
   */
  readonly appArmorProfile?: string;
  readonly logPath: string;
  readonly execIds: readonly string[];
}
