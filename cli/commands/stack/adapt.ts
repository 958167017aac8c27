import { cgroupV2Capability, v1LimitWarnings } from '../../../proto/model/cgroup-limits.ts';
import type { Control } from '../../client/control.ts';
import type { StackSpecs } from '../../../proto/model/stack-plan.ts';
import type { Project } from '../../compose/project.ts';
import { adaptNetworks, forceRestarts } from '../../compose/redeploy.ts';
import { scheduleLabel } from '../../../proto/model/index.ts';
import { hasStoppedByFailure } from '../../../proto/model/judge.ts';
import { note, type Io } from '../../base/io.ts';
import { loadStack, type LoadedStack } from './changes.ts';
import { prepareHost } from './host.ts';

/** Changes `specs` where their meaning depends on what the cluster already runs, and returns that. Call it last before planning. */
export async function adaptToCluster(
  io: Io,
  control: Control,
  project: Project,
  specs: StackSpecs,
  justLoaded?: LoadedStack,
): Promise<LoadedStack> {
  const stored = justLoaded ?? (await loadStack(control, project.name));
  for (const warning of adaptNetworks(specs, stored)) note(io, `warning: ${warning}`);
  await warnOfV1Limits(io, control, specs);
  await prepareHost(control, specs.services, stored.services);
  // Like `docker compose up`, a deploy retries what has failed and will not be restarted, such as a migration.
  // A scheduled job is retried by its next run instead.
  const scheduled = new Set(specs.services.flatMap(({ name, labels }) => (scheduleLabel in labels ? name : [])));
  const serviceIds = stored.services
    .filter(({ spec }) => !scheduled.has(spec.name))
    .filter(({ spec }) => spec.task.restart.condition === 'RESTART_NONE' || spec.task.restart.maxAttempts > 0)
    .map(({ id }) => id);
  const tasks = serviceIds.length === 0 ? [] : await control.list('TASK', { serviceIds });
  const failed = [...Map.groupBy(tasks, ({ serviceName }) => serviceName)].filter(([, own]) =>
    hasStoppedByFailure(own),
  );
  forceRestarts(project, specs, stored, new Set(failed.map(([name]) => name)));
  return stored;
}

async function warnOfV1Limits(io: Io, control: Control, { services }: StackSpecs): Promise<void> {
  const warnings = services.flatMap(({ name, task }) =>
    v1LimitWarnings(task.container.cgroupLimits ?? {}).map((warning) => `service ${name}: ${warning}`),
  );
  if (warnings.length === 0) return;
  const nodes = await control.list('NODE');
  const count = nodes.filter(({ description }) => description.capabilities.includes(cgroupV2Capability)).length;
  if (count === 0) return;
  for (const warning of warnings) note(io, `warning: ${warning} on ${count} of ${nodes.length} nodes`);
}
