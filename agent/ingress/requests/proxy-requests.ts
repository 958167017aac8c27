import { join } from 'node:path';
import type { Log } from '../../../proto/base/index.ts';
import type { IngressService } from '../../../proto/gen/tallship/v1/IngressService.ts';
import { AccessLogs, type LogShipping } from './access-log.ts';
import { RequestCounter, type RequestCounterOptions } from './request-counter.ts';
import { TaskMonitor, type TaskMonitorOptions } from './task-monitor.ts';

export interface ProxyRequestsOptions extends TaskMonitorOptions, Pick<RequestCounterOptions, 'onSilence'> {
  readonly files: RequestCounterOptions['files'] & { readonly root: string };
  readonly stateDirectory: string;
  /** Ships the access logs to the managers. It is absent when the node only removes a leftover proxy. */
  readonly shipper?: LogShipping | undefined;
  readonly log: Log;
}

/** What the agent records of its proxy's requests. */
export class ProxyRequests {
  readonly counter: RequestCounter;
  readonly tasks: TaskMonitor;
  readonly #logs: AccessLogs;
  readonly #log: Log;
  #services: readonly IngressService[] = [];

  constructor(options: ProxyRequestsOptions) {
    const { files, stateDirectory, shipper = { add: () => undefined, stop: async () => undefined } } = options;
    const directory = join(stateDirectory, 'agent/access-logs');
    this.tasks = new TaskMonitor(options);
    this.counter = new RequestCounter({
      ...options,
      services: () => this.#services,
      onReading: (before, after) => this.tasks.observe(before, after),
    });
    this.#logs = new AccessLogs({ ...options, directory, root: files.root, shipper });
    this.#log = options.log;
  }

  /**
   * Updates the counted services and their access logs after the proxy has applied a configuration. A failure is only logged, so that it
   * does not affect routing; the next call retries.
   */
  async update(services: readonly IngressService[]): Promise<void> {
    const canaries = (all: readonly IngressService[]): string =>
      all.flatMap(({ id, canary }) => (canary ? id : [])).join();
    // Read the counters now if the canaries changed or a task is new. Otherwise a canary's first report would include earlier requests, and
    // a new task's first requests would be lost.
    if (canaries(services) !== canaries(this.#services) || this.tasks.needsReading) await this.counter.read();
    // A deploy asks for probes before and after it changes the services behind a domain. An early clearing acts like the entries' expiry.
    const known = new Set([undefined, ...this.#services.map(({ probeRequestId }) => probeRequestId)]);
    if (services.some(({ probeRequestId }) => !known.has(probeRequestId))) await this.counter.forgetServed();
    this.#services = services;
    const logged = services.filter(({ accessLog }) => accessLog).map(({ id }) => id);
    await this.#logs.update(logged).catch((err: unknown) => this.#log.warn({ err }, 'cannot keep access logs'));
  }

  async stop(): Promise<void> {
    this.tasks.update({ services: [], servers: [] });
    await Promise.all([this.counter.close(), this.#logs.close()]);
  }
}
