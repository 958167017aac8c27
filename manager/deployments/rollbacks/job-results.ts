/** Decides whether data that is restored already has the result of a job. */
import type { ServiceSpec } from '../../../proto/gen/tallship/v1/ServiceSpec.ts';
import { isWithin } from '../../../proto/model/images/content.ts';
import { disposableSources, holdersOfResult, replacesTasks } from '../../orchestrator/index.ts';
import { graphOf, type StackGraph, type View } from '../../store/index.ts';
import { mounts } from '../../volumes/inventory/spec-mounts.ts';
import { dataOfRevision, type RollbackTarget } from '../data/revision-data.ts';

/** The jobs of a revision that had completed on the data that a rollback restores. A job that fills a disposable volume must run again. */
export function completedOnCheckpoint(view: View, target: RollbackTarget, added: StackGraph['dependencies']): string[] {
  const data = dataOfRevision(view, target);
  if (!('saved' in data)) return [];
  const graph = graphOf(view, target.stack, added);
  const isRestored = (source: string): boolean => data.saved.some((one) => isWithin(source, one.data.source));
  // Data that stays as it is may be from before the jobs, if the stack has since returned to an earlier revision.
  const { revision } = target.summary;
  const hasReturned = view
    .lookup('REVISION', 'stack', target.stack)
    .some(({ summary }) => summary.revision > revision && summary.restored > 0 && summary.restored < revision);
  return target.services.flatMap((job) => {
    if (!disposableSources(job).every(isRestored)) return [];
    const holders = holdersOfResult(job, graph) ?? target.services;
    if (hasReturned && data.gaps.some((gap) => holders.some((spec) => mounts(view, spec, gap.data)))) return [];
    // The earliest record decides, because `saved` is in that order, and later ones have only data that no job had touched until then.
    const { record } = { ...data.saved.find((one) => holders.some((spec) => mounts(view, spec, one.data))) };
    if (!record?.completedJobs.includes(job.name)) return [];
    const ran = view
      .get('REVISION', `${target.stack}/${record.revision}`)
      ?.services.find(({ name }) => name === job.name);
    return ran === undefined || replacesTasks(unforced(ran), unforced(job)) ? [] : job.name;
  });
}

function unforced(spec: ServiceSpec): ServiceSpec {
  return { ...spec, task: { ...spec.task, forceUpdate: 0 } };
}
