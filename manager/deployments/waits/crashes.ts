/** Watches the services that a deployment has changed for crashes, in every wait step until the deployment ends. */
import type { Deployment, Service } from '../../../proto/model/index.ts';
import { judge } from '../../../proto/model/services/convergence.ts';
import { crashHold, hasCrashed, retriesUntilMsOf } from '../../../proto/model/services/release-crashes.ts';
import { isRelease } from '../../../proto/model/stacks/deployment.ts';
import type { View } from '../../store/index.ts';
import { excuseOf, type Assessment } from './progress.ts';
import { isRunningCheck } from './wait-steps.ts';

export interface Crash extends Assessment {
  /** See `CrashHold.untilMs`. */
  readonly untilMs: number;
}

/** The crashes that fail the deployment (`failed`) or hold its current step (`working`). */
export function assessCrashes(view: View, deployment: Deployment, nowMs: number): Crash[] {
  const { createdAtMs, startVersion, steps } = deployment;
  // Before the last verifying step, only a fatal crash counts, because an app may be waiting for a service that has yet to start.
  const isLate = !steps.slice(1).some((step) => step.settleMs > 0 && !isRunningCheck(step));
  return watchedServices(view, deployment).flatMap((service): Crash[] => {
    const { id, spec } = service;
    const tasks = view.tasksOfService(id);
    const report = (found: Pick<Crash, 'state' | 'failedTask' | 'untilMs'>, detail: string): Crash[] => [
      {
        ...found,
        condition: { id, name: spec.name, until: 'UNTIL_HEALTHY', optional: false, unchanged: false },
        problem: `${spec.name} crashed: ${detail}`,
        shown: { name: spec.name, summary: '', detail: '', warning: '' },
      },
    ];
    const hold = crashHold(service, tasks, createdAtMs, retriesUntilMsOf(deployment));
    if (hold?.isFatal) return report({ state: 'failed', failedTask: hold.task, untilMs: Infinity }, hold.detail);
    if (!isLate || (!tasks.some((task) => hasCrashed(task) && task.createdAtMs >= createdAtMs) && !hold)) return [];
    // The verifying step judges its services itself.
    if (!verifiedNames(deployment).includes(spec.name)) {
      const [before, isExcused] = [{ ...service, version: startVersion }, excuseOf(deployment, service)];
      const { state, detail, failedTask } = judge(service, tasks, before, 'started', { isExcused });
      if (state === 'failed' && failedTask) return report({ state, failedTask, untilMs: Infinity }, detail);
    }
    if (hold === undefined || nowMs >= hold.untilMs) return [];
    return report({ state: 'working', failedTask: hold.task, untilMs: hold.untilMs }, hold.detail);
  });
}

function verifiedNames({ steps: [step] }: Deployment): string[] {
  if (step === undefined || step.settleMs === 0 || isRunningCheck(step)) return [];
  return step.conditions.flatMap(({ name, unchanged }) => (unchanged ? [] : name));
}

/** The required services that the current step verifies, or that the deployment has written. */
function watchedServices(view: View, deployment: Deployment): Service[] {
  const { status, startVersion, version, optionalServices } = deployment;
  const verified = verifiedNames(deployment);
  const isWritten = ({ specVersion }: Service): boolean =>
    isRelease(deployment) && specVersion > startVersion && specVersion <= version;
  return view
    .lookup('SERVICE', 'stack', status.stack)
    .filter(({ spec, removing }) => !removing && !optionalServices.includes(spec.name))
    .filter((service) => verified.includes(service.spec.name) || isWritten(service));
}
