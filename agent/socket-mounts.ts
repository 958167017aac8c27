import { closeSync, existsSync, fstatSync, realpathSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';
import type { Log } from '../proto/base/index.ts';
import { isDockerSocket } from '../proto/model/containers/docker-socket.ts';
import type { AgentConfig } from './config.ts';
import { findInside, makeNode, openFlags } from './host/index.ts';
import { replaceMount } from './host/mounts/replace-mount.ts';
import type { ImageStore } from './image/index.ts';
import { replaceSocketDirectory } from './legacy/socket-directory.ts';
import type { Container, Runtime } from './runtime/index.ts';
import type { VolumeStore } from './volume/index.ts';

/*
 * Bind mounts of the agent's API sockets. A bind mount refers to an inode, and every agent process creates new sockets, so a starting
 * agent mounts its sockets into the running containers again.
 */

type SocketConfig = Pick<AgentConfig, 'runDirectory' | 'hosts' | 'dockerSocketMounts'>;

export function socketPaths({ runDirectory }: Pick<AgentConfig, 'runDirectory'>): {
  readonly agent: string;
  readonly tasks: string;
} {
  return { agent: join(runDirectory, 'agent.sock'), tasks: join(runDirectory, 'tasks.sock') };
}

/** The agent's socket that a bind source stands for; undefined for any other source. */
function socketOf(config: SocketConfig, source: string, isTask: boolean): string | undefined {
  const { agent, tasks } = socketPaths(config);
  if (config.dockerSocketMounts === 'agent' && isDockerSocket(source)) return isTask ? tasks : agent;
  const sockets = [agent, tasks, ...config.hosts.flatMap((host) => /^unix:\/\/(.+)$/.exec(host)?.[1] ?? [])];
  if (sockets.includes(source)) return source;
  // Resolve symbolic links only for sources that end in `.sock`, because resolving every source could block on an unreachable network file
  // system.
  return source.endsWith('.sock') ? sockets.find((socket) => resolveLinks(socket) === resolveLinks(source)) : undefined;
}

function resolveLinks(path: string): string {
  return existsSync(path) ? realpathSync(path) : join(resolveLinks(dirname(path)), basename(path));
}

/** The host path to mount for a bind source. */
export function resolveBindSource(config: SocketConfig, source: string, isTask: boolean): string {
  const socket = socketOf(config, source, isTask);
  if (socket === undefined) return source;
  // Create a placeholder if the socket does not exist yet, because after a reboot, restart policies start containers before the API
  // listens.
  if (!existsSync(socket)) makeNode(socket, { type: 'socket', mode: 0o600 });
  return socket;
}

interface Parts {
  readonly runtime: Pick<Runtime, 'list' | 'subscribe'>;
  readonly images: Pick<ImageStore, 'visitRoot'>;
  readonly volumes: Pick<VolumeStore, 'data'>;
}

/** Replaces stale socket mounts. Call it once the API listens. A container that cannot be repaired is logged and left running. */
export async function repairSocketMounts(
  config: SocketConfig,
  { runtime, images, volumes }: Parts,
  log: Log,
): Promise<void> {
  const repair = async (container: Container, isAdopted: boolean): Promise<void> => {
    for (const { type, source, destination: target, readOnly } of container.mounts) {
      try {
        const socket =
          type === 'bind' && !volumes.data.isUntrusted(source)
            ? socketOf(config, source, Boolean(container.config.taskId))
            : undefined;
        if (socket === undefined) continue;
        if (isAdopted) {
          const { path, leave } = await images.visitRoot(container.id);
          try {
            replaceSocketDirectory(path, target);
          } finally {
            await leave();
          }
        }
        if (container.pid !== 0 && isStale(container.pid, target))
          replaceMount(container.pid, { source: socket, target, readOnly });
      } catch (error) {
        log.warn(
          { err: error, container: container.name, target },
          'cannot remount the API socket; recreate the container',
        );
      }
    }
  };
  // Also repair containers as they start, because one that is starting right now may have mounted the previous socket.
  runtime.subscribe(({ action, container }) => {
    if (action === 'start') void repair(container, false);
  });
  await Promise.all(runtime.list().map((container) => repair(container, true)));
}

/**
 * Whether the container has a deleted socket, or nothing, mounted at `target`. A socket that still exists on the host is current or belongs
 * to a real Docker daemon.
 */
function isStale(pid: number, target: string): boolean {
  const descriptor = findInside(`/proc/${pid}/root`, target, openFlags.path);
  if (descriptor === undefined) return false;
  try {
    const stats = fstatSync(descriptor);
    // An empty regular file is a mount point with nothing mounted on it, so it counts as stale too.
    return stats.isSocket() ? stats.nlink === 0 : stats.isFile() && stats.size === 0;
  } finally {
    closeSync(descriptor);
  }
}
