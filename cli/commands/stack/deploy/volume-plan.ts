import type { PlannedVolume } from '../../../../proto/gen/tallship/v1/PlannedVolume.ts';
import type { ServiceSpec } from '../../../../proto/gen/tallship/v1/ServiceSpec.ts';
import type { VolumePlan } from '../../../../proto/gen/tallship/v1/VolumePlan.ts';
import { describeSource, joinedServicesOf, type Task } from '../../../../proto/model/index.ts';
import { AppError } from '../../../../proto/rpc/error.ts';
import { hostLines, needsHost } from '../../../compose/project-host.ts';
import type { Context } from '../../../context.ts';
import { note, printMessage } from '../../../base/io.ts';
import { callIfSupported, noVolumeTracking } from '../../../legacy/managers.ts';

export type VolumeAnswer = VolumePlan | 'unneeded' | 'unsupported';

/**
 * Asks the managers where the services' volumes will be. Unless `dryRun` is set, this also announces the services to the scheduler, which
 * otherwise learns of them one `depends_on` step at a time.
 */
export async function askVolumePlan(
  context: Context,
  stack: string,
  specs: readonly ServiceSpec[],
  dryRun: boolean,
): Promise<VolumeAnswer> {
  const isFree = ({ task: { container } }: ServiceSpec): boolean =>
    container.mounts.length + joinedServicesOf(container).length === 0;
  if (specs.every(isFree) && !needsHost(specs)) return 'unneeded';
  const control = await context.control();
  const request = { stack, services: [...specs], dryRun };
  return (await callIfSupported(control, 'planVolumes', request)) ?? 'unsupported';
}

/** Prints where a stack's data lives, and throws if the deploy would separate a service from it. */
export async function showVolumePlan(
  context: Context,
  specs: readonly ServiceSpec[],
  answer: Promise<VolumeAnswer>,
): Promise<void> {
  for (const line of hostLines(specs)) printMessage(context.io, line);
  const plan = await answer;
  if (plan === 'unneeded') return;
  if (plan === 'unsupported') return note(context.io, `warning: ${noVolumeTracking}`);
  for (const volume of plan.volumes) printMessage(context.io, volumeLine(volume));
  for (const change of plan.labelChanges) printMessage(context.io, `  ~ ${change}`);
  for (const warning of plan.warnings) note(context.io, `warning: ${warning}`);
  if (plan.errors.length > 0) throw new AppError('invalid', plan.errors.join('\n'));
}

/** Prints the storage warnings of running tasks, which say what data a task had to start without. */
export function warnOfMissingData(context: Context, tasks: readonly Task[]): void {
  const warnings = tasks.flatMap(({ serviceName, status, storage }) =>
    status.state === 'RUNNING' && storage?.warning ? `warning: service ${serviceName}: ${storage.warning}` : [],
  );
  for (const warning of new Set(warnings)) note(context.io, warning);
}

function volumeLine({ source, services, copies }: PlannedVolume): string {
  const places = copies
    .toSorted((a, b) => b.services.length - a.services.length)
    .map(({ hostname, status }) => (status === 'active' ? hostname : `${hostname} (${status})`));
  const where = places.length === 0 ? 'stays where it is first used' : `on ${places.join(', ')}`;
  return `  ${places.length === 0 ? '+' : '='} ${describeSource(source)}: ${where}; used by ${services.join(', ')}`;
}
