import type { Endpoint, PortBinding } from '../network/types.ts';
import type { ContainerConfig } from './config.ts';

export type ContainerStatus = 'created' | 'running' | 'paused' | 'restarting' | 'removing' | 'exited' | 'dead';

export type HealthStatus = 'none' | 'starting' | 'healthy' | 'unhealthy';

export interface HealthProbe {
  /** RFC 3339 with nanoseconds. */
  readonly start: string;
  readonly end: string;
  readonly exitCode: number;
  /** At most 4096 bytes. */
  readonly output: string;
}

export interface Health {
  readonly status: HealthStatus;
  readonly failingStreak: number;
  /** The last five. */
  readonly log: readonly HealthProbe[];
}

/** A container's mount with its resolved source. */
export interface MountPoint {
  readonly type: 'bind' | 'volume' | 'tmpfs' | 'image';
  /** Volume's name or image's id; empty for others. */
  readonly name: string;
  readonly source: string;
  readonly destination: string;
  readonly driver: string;
  readonly readOnly: boolean;
  readonly propagation: string;
}

/** An immutable snapshot of a container, replaced on every change. */
export interface Container {
  /** 64 hex digits. */
  readonly id: string;
  readonly name: string;
  /** The request merged with the image's own configuration. */
  readonly config: ContainerConfig;
  /** Digest of the image's configuration, `sha256:…`. */
  readonly imageId: string;
  readonly status: ContainerStatus;
  /** The host PID of the main process; 0 when not running. */
  readonly pid: number;
  /** Of the last run; 128 + signal for a killed process. */
  readonly exitCode: number;
  readonly oomKilled: boolean;
  /** Why the last start failed; empty otherwise. */
  readonly error: string;
  /** ISO 8601, UTC; empty when it has not happened. */
  readonly createdAt: string;
  readonly startedAt: string;
  readonly finishedAt: string;
  /** Restarts by the restart policy since the last manual start. */
  readonly restartCount: number;
  /** Absent without a health check. */
  readonly health?: Health;
  readonly mounts: readonly MountPoint[];
  readonly endpoints: readonly Endpoint[];
  readonly ports: readonly PortBinding[];
  /** Path of the network namespace; empty when not running or on the host's. */
  readonly sandboxPath: string;
  /** The program of the main process, and its arguments. */
  readonly path: string;
  readonly args: readonly string[];
  /** Of the last run. Absent before the first, and for one that started before there was a default profile. */
  readonly appArmorProfile?: string;
  readonly logPath: string;
  readonly execIds: readonly string[];
}
