import type { Service } from '../../../../proto/model/index.ts';
import { AppError, toAppError } from '../../../../proto/rpc/error.ts';
import { startOrder } from '../../../compose/convert/project.ts';
import { planStack, type StackPlan, type StackSpecs } from '../../../../proto/model/stacks/stack-plan.ts';
import type { Project, ProjectService } from '../../../compose/project.ts';
import type { Context } from '../../../context.ts';
import { endingOf, printEnding } from '../../../converge/rollout-error.ts';
import { waitForServices, type WaitOptions } from '../../../converge/wait.ts';
import { ServiceLines } from '../../../output/service-lines.ts';
import { note } from '../../../base/io.ts';
import { waitOptionsOf } from '../revision-flags.ts';
import type { WaitFlags } from '../../service/create.ts';
import { changesOf } from '../../../../proto/model/stacks/stack-changes.ts';
import { loadStack } from '../deploy/changes.ts';

/** The services that others depend on only with `required: false`. */
export function optionalServicesOf({ services }: Project): string[] {
  const byService = Map.groupBy(
    services.flatMap(({ dependsOn }) => dependsOn),
    ({ service }) => service,
  );
  return [...byService].filter(([, uses]) => uses.every(({ optional }) => optional)).map(([name]) => name);
}

/** Submits a stack's specs in `depends_on` order, one transaction per group, and waits for its services. */
export class StackApplier {
  readonly #context: Context;
  readonly #project: Project;
  readonly #specs: StackSpecs;
  /** The spec version that this deploy gave each service, by ID. */
  readonly #submitted = new Map<string, number>();
  readonly #failedOptional = new Set<string>();

  constructor(context: Context, project: Project, specs: StackSpecs) {
    this.#context = context;
    this.#project = project;
    this.#specs = specs;
  }

  /**
   * Submits the services and waits for them. `wasHealthy` says that the stack was healthy before, so that unchanged services need no
   * settling time.
   */
  async apply(flags: WaitFlags, wasHealthy: boolean): Promise<void> {
    const { services } = this.#project;
    const groups = startOrder(services) ?? [];
    if (flags.detach) {
      if (groups.length > 1) note(this.#context.io, 'warning: --detach ignores depends_on: all services start at once');
      return this.#submit(services);
    }
    using lines = new ServiceLines(this.#context.io);
    const options = { ...waitOptionsOf(flags), lines };
    let settleMs = wasHealthy ? 0 : options.settleMs;
    for (const group of groups) {
      if ((await this.#plan(group)).services.some(({ action }) => action === 'create' || action === 'update')) {
        await this.#waitForDependencies(group, { ...options, settleMs: 0 });
        settleMs = options.settleMs;
      }
      await this.#submit(group);
    }
    const optional = optionalServicesOf(this.#project);
    await this.#wait(
      namesOf(services).filter((name) => !optional.includes(name)),
      { ...options, settleMs },
    );
    for (const name of optional) await this.#waitForOptional(name, { ...options, settleMs: 0 });
  }

  async #plan(group: readonly ProjectService[]): Promise<StackPlan> {
    const names = new Set(namesOf(group));
    const services = this.#specs.services.filter(({ name }) => names.has(name));
    return planStack({ ...this.#specs, services }, await loadStack(await this.#context.control(), this.#project.name));
  }

  /** Submits a group of services. Each attempt plans again, so that neither a lost response nor another writer changes the result. */
  async #submit(group: readonly ProjectService[]): Promise<void> {
    const control = await this.#context.control();
    for (const { service } of await control.change(async () => changesOf(await this.#plan(group)))) {
      if (service !== undefined) this.#submitted.set(service.id, service.specVersion);
    }
  }

  async #waitForDependencies(group: readonly ProjectService[], options: WaitOptions): Promise<void> {
    const all = group.flatMap(({ dependsOn }) => dependsOn);
    for (const until of ['started', 'healthy', 'completed'] as const) {
      const due = all.filter(({ condition }) => condition === until);
      await this.#wait(
        due.filter(({ optional }) => !optional).map(({ service }) => service),
        { ...options, until },
      );
      for (const { service, optional } of due)
        if (optional) await this.#waitForOptional(service, { ...options, until });
    }
  }

  async #waitForOptional(name: string, options: WaitOptions): Promise<void> {
    if (this.#failedOptional.has(name)) return;
    try {
      await this.#wait([name], options);
    } catch (error) {
      const { code, message } = toAppError(error);
      if (code !== 'failedPrecondition' && code !== 'timeout') throw error;
      this.#failedOptional.add(name);
      note(this.#context.io, `warning: optional dependency failed: ${message}`);
      printEnding(this.#context.io, endingOf(error) ?? {});
    }
  }

  async #wait(names: readonly string[], options: WaitOptions): Promise<void> {
    if (names.length === 0) return;
    const control = await this.#context.control();
    const services = (await control.list('SERVICE', { names: [...new Set(names)] })).filter(
      ({ removing }) => !removing,
    );
    const missing = names.find((name) => !services.some(({ spec }) => spec.name === name));
    if (missing !== undefined)
      throw new AppError('conflict', `${missing} was removed by another client during the deployment`);
    // Wait for the spec version that this deploy submitted, because a service may have rolled itself back while the deploy waited for
    // another service.
    const asSubmitted = (service: Service): Service => ({
      ...service,
      specVersion: this.#submitted.get(service.id) ?? service.specVersion,
    });
    await waitForServices(this.#context.io, control, services.map(asSubmitted), options);
  }
}

function namesOf(services: readonly ProjectService[]): string[] {
  return services.map(({ spec }) => spec.name ?? '');
}
