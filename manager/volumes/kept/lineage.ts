/** Works out which revisions of a stack share their data, because no other image has run on it between them. */
import type { BackupSource } from '../../../proto/gen/tallship/v1/BackupSource.ts';
import type { ImageUse } from '../../../proto/gen/tallship/v1/ImageUse.ts';
import type { Lineage } from '../../../proto/gen/tallship/v1/Lineage.ts';
import type { Revision } from '../../../proto/gen/tallship/v1/Revision.ts';
import type { ServiceSpec } from '../../../proto/gen/tallship/v1/ServiceSpec.ts';
import { isWithin } from '../../../proto/model/images/content.ts';
import { isJob, mountsOf, optionsOf } from '../../../proto/model/index.ts';
import { isSameImage } from '../../../proto/model/services/rollback-hazard.ts';
import { graphOf, reachedBy, type View } from '../../store/index.ts';
import { mounts } from '../inventory/spec-mounts.ts';
import { checkpointsOf } from './checkpoint-table.ts';

/** The lineage of a revision that shares no data with an earlier one. */
export function newLineage(firstRevision: number): Lineage {
  return { firstRevision, uses: [] };
}

/**
 * The lineage of the revision `next`, which follows `last`. An image reaches the data of its service, and of the services that it uses. A
 * new one may reach all of the stack's data if it is that of a job that shows no dependency, or if it is that of any job or service with data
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
  const graph = graphOf(view, stack);
  const hasCheckpoint = checkpointsOf(view, stack).some(
    ({ revision, items }) => revision === summary.revision && items.length > 0,
  );
  const mayReachAll = (spec: ServiceSpec): boolean =>
    next.awaitedJobs.includes(spec.name) || (isJob(spec.mode) && optionsOf(spec).schedule === undefined)
      ? !hasCheckpoint || reachedBy(spec, graph).length === 0
      : !hasCheckpoint && sourcesOf(view, spec).length > 0;
  if (changed.some(mayReachAll)) return newLineage(firstRevision);
  const oldest = view.lookup('REVISION', 'stack', stack)[0]?.summary.revision ?? 0;
  const all = [
    ...lineage.uses.filter((use) => use.firstRevision > oldest),
    ...changed.map(({ name }) => ({ service: name, firstRevision, sources: [], holders: [] })),
  ];
  // An image that a service keeps can reach further data, through a changed mount or a new dependency.
  const uses = all.map((use): ImageUse => {
    const isPresent = all.findLast(({ service }) => service === use.service) === use;
    const spec = next.services.find(({ name }) => isPresent && name === use.service);
    const reached = spec === undefined ? [] : [spec, ...reachedBy(spec, graph).map((other) => other.spec)];
    return {
      ...use,
      sources: [...new Set([...use.sources, ...reached.flatMap((one) => sourcesOf(view, one))])],
      holders: [...new Set([...use.holders, ...reached.map(({ name }) => name)])],
    };
  });
  return { ...lineage, uses: uses.filter((use, at) => !uses.slice(at + 1).some((later) => covers(later, use))) };
}

function covers(later: ImageUse, { service, sources, holders }: ImageUse): boolean {
  return (
    later.service === service &&
    sources.every((one) => later.sources.includes(one)) &&
    holders.every((one) => later.holders.includes(one))
  );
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
    ({ sources, holders }) => isAmong(sources) || users.some(({ name }) => holders.includes(name)),
  );
  return Math.max(lineage.firstRevision, ...uses.map((use) => use.firstRevision));
}

function sourcesOf(view: View, spec: ServiceSpec): string[] {
  return mountsOf({ id: view.byName('SERVICE', spec.name)?.id ?? '', spec }, 1).map(({ source }) => source);
}
