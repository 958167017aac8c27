import type { Scrape } from '../../proto/base/scrape.ts';
import { stackLabel } from '../../proto/model/stacks/stack.ts';
import type { Container, ContainerStatus, Runtime, Usage } from '../runtime/index.ts';

type Source = Pick<Runtime, 'list' | 'stats' | 'sample'>;
type Row = Container & Usage;

const states: readonly ContainerStatus[] = ['created', 'running', 'paused', 'restarting', 'removing', 'exited', 'dead'];

export async function addContainers(scrape: Scrape, runtime: Source): Promise<void> {
  const containers = runtime.list();
  const counts = states.map((state) => [state, containers.filter(({ status }) => status === state).length] as const);
  scrape.counts('containers', 'Containers on this node', 'state', counts);
  scrape.table(await readRows(runtime, containers), labelsOf, {
    container_cpu_seconds_total: ['CPU time used', (row) => row.cpuTotalNs / 1e9],
    container_cpu_throttled_seconds_total: ['Time held back by the CPU limit', (row) => row.throttledNs / 1e9],
    container_memory_bytes: ['Memory in use, without inactive page cache', (row) => row.memoryBytes || undefined],
    container_memory_limit_bytes: ['Memory limit, if there is one', (row) => row.memoryLimitBytes || undefined],
    container_network_receive_bytes_total: ['Bytes received', (row) => traffic(row, 'rxBytes')],
    container_network_transmit_bytes_total: ['Bytes sent', (row) => traffic(row, 'txBytes')],
    container_block_read_bytes_total: ['Bytes read from block devices', (row) => row.blockReadBytes],
    container_block_write_bytes_total: ['Bytes written to block devices', (row) => row.blockWriteBytes],
    container_pids: ['Processes and threads', (row) => row.pids],
    container_start_timestamp_seconds: ['When the container started', (row) => Date.parse(row.startedAt) / 1000],
    container_healthy: ['Whether the health check passes', ({ health }) => health && health.status === 'healthy'],
  });
}

/** Reads the usage of the running containers one at a time, so that the thread pool stays free for the agent's other work. */
async function readRows(runtime: Source, containers: readonly Container[]): Promise<Row[]> {
  const rows: Row[] = [];
  for (const container of containers.filter(({ pid }) => pid !== 0)) {
    try {
      // Call `sample` last, because it throws if the cgroup has been removed, while `stats` would return zeros.
      rows.push({ ...container, ...(await runtime.stats(container.id)), ...runtime.sample(container.id) });
    } catch {
      // Skip a container that has just exited.
    }
  }
  return rows;
}

/**
 * The metric labels of a container. Only a task gets a service and a stack, because any other container may have inherited those labels
 * from its image.
 */
function labelsOf({ name, config: { labels = {}, taskId = '' } }: Container): Record<string, string> {
  const own = taskId === '' ? {} : labels;
  return { container: name, service: own['com.docker.swarm.service.name'] ?? '', stack: own[stackLabel] ?? '' };
}

/** A container's total network traffic. Undefined on the host's network, where the counters would be the host's. */
function traffic({ sandboxPath, networks }: Row, key: 'rxBytes' | 'txBytes'): number | undefined {
  return sandboxPath === '' ? undefined : Object.values(networks).reduce((sum, device) => sum + device[key], 0);
}
