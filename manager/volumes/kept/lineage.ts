/** Works out which revisions of a stack share their data, because no other image has run on it between them. */
import type { BackupSource } from '../../../proto/gen/tallship/v1/BackupSource.ts';
import type { Lineage } from '../../../proto/gen/tallship/v1/Lineage.ts';
import type { Revision } from '../../../proto/gen/tallship/v1/Revision.ts';
import type { ServiceSpec } from '../../../proto/gen/tallship/v1/ServiceSpec.ts';
import { isWithin } from '../../../proto/model/images/content.ts';
import { isJob, mountsOf, optionsOf } from '../../../proto/model/index.ts';
import { isSameImage } from '../../../proto/model/services/rollback-hazard.ts';
import { graphOf, reachedBy, type View } from '../../store/index.ts';
import { mounts } from '../inventory/spec-mounts.ts';

/** The lineage of a revision that shares no data with an earlier one. */
export function newLineage(firstRevision: number): Lineage {
  return { firstRevision, uses: [] };
}

/**
 * The lineage of the revision `next`, which follows `last`. A new image reaches the data of its service, and of the services that it uses.
 * It may reach all of the stack's data if it is that of a job that shows no dependency, or if it is that of any job or service with data
 * and its deploy has kept no checkpoint, which would have listed the data that it uses.
 */
export function nextLineage(
  view: View,
  last: Revision & { readonly lineage: Lineage },
  next: Pick<Revision, 'services' | 'awaitedJobs'>,
): Lineage {
  const { stack, summary, lineage } = last;
  const firstRevision = summary.revision + 1;
  const changed = next.services.filter(({ name, task }) =>
    last.services.every((old) => old.name !== name || !isSameImage(old.task.container, task.container)),
  );
  if (changed.length === 0) return lineage;
  const graph = graphOf(view, stack);
  const { checkpoints = [] } = { ...view.get('STACK', stack) };
  const hasCheckpoint = checkpoints.some(({ revision, items }) => revision === summary.revision && items.length > 0);
  const mayReachAll = (spec: ServiceSpec): boolean =>
    next.awaitedJobs.includes(spec.name) || (isJob(spec.mode) && optionsOf(spec).schedule === undefined)
      ? !hasCheckpoint || reachedBy(spec, graph).length === 0
      : !hasCheckpoint && sourcesOf(view, spec).length > 0;
  if (changed.some(mayReachAll)) return newLineage(firstRevision);
  const reached = changed.flatMap((spec) => [...reachedBy(spec, graph).map((other) => other.spec), spec]);
  const added = [...new Map(reached.map((spec) => [spec.name, sourcesOf(view, spec)]))].map(([service, sources]) => ({
    service,
    sources,
    firstRevision,
  }));
  // Drop the entries that a new one covers, and those that no stored revision precedes.
  const oldest = view.lookup('REVISION', 'stack', stack)[0]?.summary.revision ?? 0;
  const earlier = lineage.uses.filter(
    (use) =>
      use.firstRevision > oldest &&
      !added.some(
        ({ service, sources }) => service === use.service && use.sources.every((one) => sources.includes(one)),
      ),
  );
  return { ...lineage, uses: [...earlier, ...added] };
}

/** The earliest revision that has the same data in a volume or directory as the revision with these services and this lineage. */
export function firstRevisionOf(
  view: View,
  { services, lineage }: Pick<Revision, 'services'> & { readonly lineage: Lineage },
  data: BackupSource,
): number {
  const isAmong = (sources: readonly string[]): boolean => sources.some((one) => isWithin(one, data.source));
  const users = services.filter((spec) => mounts(view, spec, data) && !isAmong(sourcesOf(view, spec)));
  const uses = lineage.uses.filter(
    ({ service, sources }) => isAmong(sources) || users.some(({ name }) => name === service),
  );
  return Math.max(lineage.firstRevision, ...uses.map((use) => use.firstRevision));
}

function sourcesOf(view: View, spec: ServiceSpec): string[] {
  return mountsOf({ id: view.byName('SERVICE', spec.name)?.id ?? '', spec }, 1).map(({ source }) => source);
}
