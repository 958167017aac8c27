import type { OpenProblem } from '../../../../proto/gen/tallship/v1/OpenProblem.ts';
import { isJob, isWanted } from '../../../../proto/model/index.ts';
import { stableRunMs } from '../../../../proto/model/services/crash-loop.ts';
import { isServing, slotOf } from '../../../../proto/model/services/task-status.ts';
import { note } from '../../../base/io.ts';
import type { Context } from '../../../context.ts';
import { warningOfProblem, warnOfProblems } from '../../shared/problems.ts';
import type { Report } from '../report.ts';

/** `reportUrls` names the problems with domains too, and without the problem list's delay. */
const domainKinds = ['domain-failing', 'proxy-failed', 'requests-failing', 'requests-slow', 'certificate-failed'];

/**
 * Prints the problems that are still listed after a successful deploy. A crash loop stays listed until its tasks have run stably, which
 * can be after the end of the deploy that repaired it.
 */
export async function reportRemainingProblems(
  context: Context,
  problems: readonly OpenProblem[],
  report: Report,
): Promise<void> {
  for (const problem of problems.filter(({ kind }) => !domainKinds.includes(kind))) {
    // A failed read must not fail a deploy that has succeeded.
    if (problem.kind === 'crash-loop' && (await isRunningNow(context, problem).catch(() => false)))
      note(
        context.io,
        `note: service ${problem.object} is running now, after repeated failures; \`tsctl status\` lists it until it has run for ` +
          `${stableRunMs / 1000}s; if it stays listed, run \`${problem.command}\``,
      );
    else {
      warnOfProblems(context, [problem]);
      report.warnings = [...(report.warnings ?? []), warningOfProblem(problem)];
    }
  }
}

/** Whether the newest task of every slot is ready. That says nothing about a job, which has to complete. */
async function isRunningNow(context: Context, { object, serviceIds }: OpenProblem): Promise<boolean> {
  const control = await context.control();
  const [services, tasks] = await Promise.all([
    control.list('SERVICE', { names: [object] }),
    control.list('TASK', { serviceIds }),
  ]);
  const wanted = tasks.filter(isWanted).sort((a, b) => a.createdAtMs - b.createdAtMs);
  const newest = [...new Map(wanted.map((task) => [slotOf(task), task])).values()];
  const isService = services.some(({ id, spec }) => serviceIds.includes(id) && !isJob(spec.mode));
  return isService && newest.length > 0 && newest.every(isServing);
}
