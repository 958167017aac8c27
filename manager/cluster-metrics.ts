import { Scrape } from '../proto/base/scrape.ts';
import { isFinal, isGlobal, isJob, type Service } from '../proto/model/index.ts';
import { stackOf } from '../proto/model/stacks/stack.ts';
import { updateStates } from '../proto/model/services/update-state.ts';
import { addBackupMetrics } from './backups/index.ts';
import { listCredentials } from './ca/index.ts';
import { addCertificateMetrics } from './certificates/index.ts';
import { isReachable, type RaftNode, type RaftStatus } from './raft/index.ts';
import type { ChangeEvent, Store, View } from './store/index.ts';
import { addReplicationMetrics } from './volumes/settings/index.ts';

/** Metrics of services, nodes and credentials. Only the leader exports them, so that each exists once and none is out of date. */
export class ClusterMetrics {
  readonly #store: Store;
  readonly #raft: Pick<RaftNode, 'status'>;
  /** The number of failed or rejected tasks, by service ID. */
  readonly #failures = new Map<string, number>();
  #isWatching = false;

  constructor(store: Store, raft: Pick<RaftNode, 'status'>) {
    this.#store = store;
    this.#raft = raft;
  }

  async text(): Promise<string> {
    const status = this.#raft.status();
    if (!status.leading) return '';
    // Start counting task failures at the first scrape, so that a manager that is never scraped does no work for metrics.
    if (!this.#isWatching) void this.#watch();
    const view = this.#store.view();
    const scrape = new Scrape();
    const services = view.list('SERVICE').filter(({ removing }) => !removing);
    this.#addServices(scrape, view, services);
    addRollouts(scrape, services);
    addNodes(scrape, view, status);
    addBackupMetrics(scrape, view);
    addCertificateMetrics(scrape, view, Date.now());
    addReplicationMetrics(scrape, view, Date.now());
    scrape.table(listCredentials(view), ({ name }) => ({ credential: name }), {
      credential_expiry_timestamp_seconds: ['When a client credential expires', (one) => one.expiresAtMs / 1000],
    });
    return scrape.text();
  }

  #addServices(scrape: Scrape, view: View, services: readonly Service[]): void {
    const rows = services.map((service) => ({ ...service, ...view.taskCounts(service) }));
    scrape.table(rows, (row) => ({ ...labelsOf(row), mode: row.spec.mode.toLowerCase().replace('_', '-') }), {
      service_desired_tasks: [
        'Tasks that should be running',
        ({ spec, desired, stopped }) => (stopped || isGlobal(spec.mode) || isJob(spec.mode) ? desired : spec.replicas),
      ],
      service_running_tasks: ['Running tasks that have passed their health check', ({ running }) => running],
      service_completed_tasks: [
        'Tasks of the current spec that exited with 0 and are not restarted',
        ({ spec, completed }) =>
          isJob(spec.mode) || (!isGlobal(spec.mode) && spec.task.restart.condition !== 'RESTART_ANY') ? completed : 0,
      ],
      service_task_failures_total: ['Tasks that failed or were rejected', ({ id }) => this.#failures.get(id) ?? 0],
    });
  }

  async #watch(): Promise<void> {
    this.#isWatching = true;
    for await (const { events } of this.#store.watch()) for (const event of events) this.#count(event);
  }

  #count({ kind, action, object, previous }: ChangeEvent): void {
    if (kind === 'SERVICE' && action === 'removed') this.#failures.delete(object.id);
    if (kind !== 'TASK' || previous === undefined || isFinal(previous.status.state)) return;
    if (object.status.state === 'FAILED' || object.status.state === 'REJECTED')
      this.#failures.set(object.serviceId, (this.#failures.get(object.serviceId) ?? 0) + 1);
  }
}

function labelsOf({ spec }: Service): Record<string, string> {
  return { service: spec.name, stack: stackOf(spec) ?? '' };
}

function addRollouts(scrape: Scrape, services: readonly Service[]): void {
  scrape.table(services, (service) => ({ ...labelsOf(service), state: updateStates[service.update.state] || 'none' }), {
    service_update_state: ['1 for the state of the latest rollout', () => 1],
  });
  scrape.table(services, labelsOf, {
    service_update_start_timestamp_seconds: [
      'When the latest rollout began',
      ({ update }) => update.startedAtMs / 1000 || undefined,
    ],
    service_update_end_timestamp_seconds: [
      'When the latest rollout ended',
      ({ update }) => update.completedAtMs / 1000 || undefined,
    ],
  });
}

function addNodes(scrape: Scrape, view: View, raft: RaftStatus): void {
  scrape.table(
    view.list('NODE'),
    ({ id, description, spec }) => ({
      node: description.hostname,
      node_id: id,
      role: spec.role.toLowerCase(),
      availability: spec.availability.toLowerCase(),
    }),
    {
      node_ready: ['Whether the node sends heartbeats', ({ status }) => status.state === 'READY'],
      node_disk_pressure: [
        'Whether a full disk keeps new tasks off the node',
        ({ description }) => description.diskPressure !== undefined,
      ],
      node_manager_reachable: [
        "Whether the leader reaches the node's manager",
        ({ manager }) => manager && isReachable(raft, manager.raftId),
      ],
    },
  );
}
