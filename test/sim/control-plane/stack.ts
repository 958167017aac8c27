import assert from 'node:assert/strict';
import { type TestContext } from 'node:test';
import { planChanges } from '../../../manager/api/objects/change.ts';
import { deploymentsOf, submitDeployment } from '../../../manager/api/stacks/deployments.ts';
import { parseChange } from '../../../manager/api/objects/object-change.ts';
import { listRevisions, servicesOfStack } from '../../../manager/api/stacks/stack-history.ts';
import { statusOf } from '../../../manager/deployments/index.ts';
import type { RaftStatus } from '../../../manager/raft/index.ts';
import type { ChangeInput } from '../../../proto/gen/tallship/v1/Change.ts';
import type { DeploymentOptionsInput } from '../../../proto/gen/tallship/v1/DeploymentOptions.ts';
import type { DeploymentStatus } from '../../../proto/gen/tallship/v1/DeploymentStatus.ts';
import type { DesiredStackInput } from '../../../proto/gen/tallship/v1/DesiredStack.ts';
import type { ServiceSpecInput } from '../../../proto/gen/tallship/v1/ServiceSpec.ts';
import type { SubmitDeploymentRequestInput } from '../../../proto/gen/tallship/v1/SubmitDeploymentRequest.ts';
import { formatVersion } from '../../../proto/model/cluster/format-version.ts';
import type { Service } from '../../../proto/model/index.ts';
import { legacyKind, legacyOutcome, legacyPhase } from '../../../proto/model/legacy/deployment-status.ts';
import { kindOf, outcomeOf, phaseOf } from '../../../proto/model/stacks/deployment.ts';
import { stackLabel } from '../../../proto/model/stacks/stack.ts';
import { AppError, decode, encode } from '../../../proto/rpc/index.ts';
import { SimulatedCluster } from './cluster.ts';

export const labels = { [stackLabel]: 's' };
export const raft = { status: () => ({}) as RaftStatus };

export interface Parts {
  readonly port?: number;
  readonly volume?: string;
  readonly network?: string;
  readonly secret?: string;
  readonly registryAuth?: string;
}

/** The image `bad` exits with an error. */
export function service(
  name: string,
  image: string,
  { port, volume, network, secret, registryAuth = '' }: Parts = {},
): ServiceSpecInput {
  const container = {
    image,
    registryAuth,
    mounts: volume === undefined ? [] : [{ type: 'VOLUME' as const, source: volume, target: '/data' }],
    secrets: secret === undefined ? [] : [{ source: secret, target: 'key' }],
  };
  return {
    name,
    labels,
    replicas: 1,
    ports: port === undefined ? [] : [{ publishedPort: port, targetPort: 80 }],
    task: { container, networks: network === undefined ? [] : [{ network }] },
  };
}

/** Each service depends on the one before it. */
export function chain(...services: ServiceSpecInput[]): DesiredStackInput {
  const names = services.map(({ name = '' }) => name);
  const groups = names.map((name, at) => ({
    services: [name],
    dependencies: names
      .slice(0, at)
      .slice(-1)
      .map((other) => ({ name: other })),
  }));
  return { services, groups };
}

export class Stack {
  readonly cluster: SimulatedCluster;
  /** Called every 50 ms while a deployment is awaited. */
  onTick: () => void | Promise<void> = () => undefined;
  #requests = 0;

  constructor(cluster: SimulatedCluster) {
    this.cluster = cluster;
  }

  static async start(t: TestContext): Promise<Stack> {
    const cluster = await SimulatedCluster.start({ seed: 1, nodes: 2 });
    t.after(() => cluster.stop());
    await cluster.store.update((tx) => void tx.patch('CLUSTER', 'c', { formatVersion }));
    cluster.fate = ({ spec }) => (spec.container.image === 'bad' ? 'FAILED' : 'RUNNING');
    return new Stack(cluster);
  }

  async submit(fields: SubmitDeploymentRequestInput): Promise<number> {
    const request = { stack: 's', requestId: String((this.#requests += 1)), ...fields };
    const complete = decode('SubmitDeploymentRequest', encode('SubmitDeploymentRequest', request));
    return (await submitDeployment(this.cluster.store, raft, complete, 'ci')).number;
  }

  status(number: number): DeploymentStatus {
    const view = this.cluster.store.view();
    const deployment = view.get('DEPLOYMENT', `s/${number}`);
    assert.ok(deployment);
    return statusOf(view, deployment);
  }

  async until(holds: () => boolean): Promise<void> {
    for (let ticks = 0; !holds(); ticks += 1) {
      assert.ok(
        ticks < 10_000,
        `still waiting: ${JSON.stringify(deploymentsOf(this.cluster.store.view(), 's').at(-1)?.steps[0])}`,
      );
      await this.cluster.clock.advance(50);
      await this.onTick();
    }
  }

  async ended(number: number): Promise<DeploymentStatus> {
    const id = `${this.status(number).stack}/${number}`;
    // Read the stored state, because `status` judges every service.
    const state = (): unknown => (this.cluster.store.view().get('DEPLOYMENT', id) ?? assert.fail()).status.state;
    await this.until(() => state() !== 'DEPLOYMENT_RUNNING');
    const stored = this.cluster.store.view().get('DEPLOYMENT', id) ?? assert.fail();
    // Released programs must read the same from the fields that they know.
    assert.deepEqual(
      [legacyKind(stored), legacyPhase(stored.status), legacyOutcome(stored)],
      [kindOf(stored), phaseOf(stored), outcomeOf(stored)],
    );
    return this.status(number);
  }

  async deploy(desired: DesiredStackInput, options: DeploymentOptionsInput = {}): Promise<DeploymentStatus> {
    return this.ended(await this.submit({ desired, options }));
  }

  async mustDeploy(desired: DesiredStackInput): Promise<DeploymentStatus> {
    const status = await this.deploy(desired);
    assert.deepEqual([status.state, status.error], ['DEPLOYMENT_SUCCEEDED', undefined]);
    return status;
  }

  /** As another client. */
  async change(...changes: ChangeInput[]): Promise<void> {
    const parsed = changes.map((change) => parseChange(decode('Change', encode('Change', change))));
    await this.cluster.store.update((tx) => void planChanges(tx, parsed, raft.status()));
  }

  services(): Service[] {
    return servicesOfStack(this.cluster.store.view(), 's');
  }

  /** `web v1 8080` for each service. */
  specs(): string[] {
    return this.services()
      .map(({ spec, ports }) =>
        [spec.name, spec.task.container.image, ...ports.map(({ publishedPort }) => publishedPort)].join(' '),
      )
      .toSorted();
  }

  running(): string[] {
    return this.cluster.agents.flatMap((agent) => agent.running().map(({ serviceName }) => serviceName)).toSorted();
  }

  history(): string[] {
    return listRevisions(this.cluster.store.view(), 's').revisions.map(({ action, status }) => `${action} ${status}`);
  }

  /** The numbers of the revisions that have `hasRouteDown`. */
  revisionsWithRouteDown(): number[] {
    const { revisions } = listRevisions(this.cluster.store.view(), 's');
    return revisions.flatMap(({ revision, hasRouteDown }) => (hasRouteDown === true ? revision : []));
  }

  /** From now on, replaces the leader whenever a deployment has been written. Returns the count so far. */
  replaceLeaderAtEachStep(): () => number {
    let count = 0;
    let isDue = false;
    const { cluster } = this;
    const update = cluster.store.update.bind(cluster.store);
    // After the old leader has committed one step, it can commit no other.
    cluster.store.update = (build, actor) =>
      update((tx) => {
        build(tx);
        const last = deploymentsOf(tx.view, 's').at(-1);
        if (last === undefined || tx.get('DEPLOYMENT', last.id) === last) return;
        if (isDue) throw new AppError('noLeader', 'leadership was lost');
        isDue = true;
      }, actor);
    const { onTick } = this;
    this.onTick = async () => {
      await onTick();
      if (!isDue) return;
      await cluster.abdicate();
      isDue = false;
      count += 1;
      cluster.lead();
    };
    return () => count;
  }
}
