/** What the containers of an installation do. A test says that for each image, and any other image runs and answers with 200. */
import type { LogRecord } from '../../../proto/gen/tallship/v1/LogRecord.ts';
import { Applications, type ApplicationHosts, type Instance, type Response } from '../truth/applications.ts';

/** One container's process. */
export interface Run extends Instance {
  readonly ageMs: number;
  readonly log: (line: string) => void;
  exit(code: number, line?: string): void;
  /** Opens a connection to a running task of a service, which accepts it by default. */
  connect(serviceName: string, outcome?: 'answered' | 'refused'): void;
}

export interface Program {
  /** Called every second. */
  readonly step?: (run: Run) => void;
  /** Answers a request from the proxy. */
  readonly respond?: (run: Run) => Response;
  /** The memory that it needs. The kernel kills it if that is more than it may have. */
  readonly memoryBytes?: number;
}

export class Programs extends Applications {
  readonly byImage = new Map<string, Program>();
  readonly #hosts: ApplicationHosts;
  readonly #lines: LogRecord[] = [];

  constructor(hosts: ApplicationHosts) {
    super(hosts);
    this.#hosts = hosts;
  }

  memoryOf(containerId: string): number {
    const instance = this.running().find(({ container }) => container.id === containerId);
    return (instance && this.#programOf(instance).memoryBytes) ?? 2 ** 20;
  }

  override step(): void {
    const all = this.running();
    for (const { machine } of this.#hosts.agents) machine.memory.usedBytes = 0;
    for (const instance of all) {
      const { host, container, task } = instance;
      const { memory } = host.machine;
      const bytes = this.memoryOf(container.id);
      if (bytes > (task.spec.limits.memoryBytes || memory.totalBytes - memory.usedBytes)) {
        host.containers.change(container.id, 'oom', { oomKilled: true });
        host.containers.exit(container.id, 137);
        continue;
      }
      memory.usedBytes += bytes;
      this.#programOf(instance).step?.(this.#runOf(instance));
    }
  }

  override respond(instance: Instance): Response {
    const { respond = (): Response => ({ status: 200, durationMs: 20 }) } = this.#programOf(instance);
    return respond(this.#runOf(instance));
  }

  override logsOf(ids: readonly string[], tail = Infinity): LogRecord[] {
    const lines = this.#lines.filter(({ serviceId, taskId }) => ids.includes(serviceId) || ids.includes(taskId));
    return lines.slice(Math.max(0, lines.length - tail));
  }

  #programOf({ task }: Instance): Program {
    return this.byImage.get(task.spec.container.image) ?? {};
  }

  #runOf(instance: Instance): Run {
    const { id: taskId, serviceId, nodeId, slot } = instance.task;
    const atMs = Math.floor(this.#hosts.clock.now());
    const log = (text: string): void =>
      void this.#lines.push({
        nodeId,
        serviceId,
        taskId,
        slot,
        atMs,
        stream: 1,
        line: Buffer.from(text),
        position: '',
        gap: false,
      });
    const exit = (code: number, line?: string): void => {
      if (line !== undefined) log(line);
      instance.host.containers.exit(instance.container.id, code);
    };
    const connect: Run['connect'] = (serviceName, outcome = 'answered') => {
      const to = this.running().find(({ task }) => task.serviceName === serviceName);
      if (to !== undefined) this.connections.push({ from: instance, to, outcome });
    };
    return { ...instance, ageMs: atMs - instance.startedAtMs, log, exit, connect };
  }
}
