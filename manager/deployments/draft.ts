import type { DeployedService } from '../../proto/gen/tallship/v1/DeployedService.ts';
import type { DeploymentError } from '../../proto/gen/tallship/v1/DeploymentError.ts';
import type { DeploymentStatus } from '../../proto/gen/tallship/v1/DeploymentStatus.ts';
import type { Deployment, Service } from '../../proto/model/index.ts';
import { isRollback, kindOf } from '../../proto/model/stacks/deployment.ts';
import { listChanges } from '../../proto/model/stacks/stack-changes.ts';
import { withoutRegistryAuth } from '../../proto/model/stacks/stack.ts';
import type { Transaction } from '../store/index.ts';
import { resume } from './services/lifecycle.ts';
import { forgetPreview, keptVariablesWarnings } from './removal/preview-removal.ts';
import { ended, withFailure, type Ending } from './transitions.ts';
import type { StackWriter } from './writer.ts';

/**
 * A deployment as one transaction changes it. A step's completion and its effects are stored together, so each step
 * happens once.
 */
export class DeploymentDraft {
  readonly tx: Transaction;
  readonly writer: StackWriter;
  #deployment: Deployment;

  constructor(tx: Transaction, writer: StackWriter, deployment: Deployment) {
    this.tx = tx;
    this.writer = writer;
    // A `specVersion` of 0 stands for the version of the stored deployment. Replace the 0 here, because this write changes the deployment's
    // version.
    const services = deployment.services.map((one) => ({
      ...one,
      specVersion: one.specVersion || deployment.version,
      sinceVersion: one.sinceVersion || deployment.version,
    }));
    this.#deployment = { ...deployment, services };
  }

  get deployment(): Deployment {
    return this.#deployment;
  }

  expect(services: readonly Service[]): void {
    const ids = new Set(services.map(({ id }) => id));
    const others = this.#deployment.services.filter(({ id }) => !ids.has(id));
    this.set({ services: [...others, ...services.map((service) => expectationOf(service, 0))] });
  }

  setError(error: DeploymentError): void {
    this.setStatus(withFailure(this.#deployment, error));
  }

  next(): void {
    this.set({ steps: this.#deployment.steps.slice(1), stepStartedAtMs: this.tx.nowMs });
    if (this.#deployment.steps.length === 0) this.end('done');
  }

  end(ending: Ending): void {
    const { recorded, status } = this.#deployment;
    if (recorded === 'healthy' && !isRollback(this.#deployment))
      this.writer.conclude(this.tx, status.stack, status.revision, status.error);
    if (kindOf(this.#deployment) === 'KIND_REMOVAL' && ending === 'done') {
      forgetPreview(this.tx, status);
      this.warn(keptVariablesWarnings(this.tx, status.stack));
    }
    for (const id of this.#deployment.pausedIds) resume(this.tx, id);
    this.set({ steps: [], services: [], pausedIds: [], status: ended(this.#deployment, ending) });
  }

  report(results: readonly string[]): void {
    this.setStatus({ results: [...this.#deployment.status.results, ...results] });
  }

  warn(warnings: readonly string[]): void {
    this.setStatus({ warnings: [...this.#deployment.status.warnings, ...warnings] });
  }

  setStatus(fields: Partial<DeploymentStatus>): void {
    this.set({ status: { ...this.#deployment.status, ...fields } });
  }

  set(fields: Partial<Deployment>): void {
    this.#deployment = { ...this.#deployment, ...fields };
    this.tx.update('DEPLOYMENT', this.#deployment);
  }
}

export function expectationOf({ id, spec, specVersion }: Service, sinceVersion: number): DeployedService {
  return { id, name: spec.name, spec: withoutRegistryAuth(spec), specVersion, sinceVersion };
}

export function changesFor(...plan: Parameters<typeof listChanges>): DeploymentStatus['changes'] {
  return listChanges(...plan).map(({ kind, name, action, differences }) => ({
    kind,
    name,
    action,
    differences: [...differences],
  }));
}
