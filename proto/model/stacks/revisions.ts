import type { StackRevision } from '../../gen/tallship/v1/StackRevision.ts';
import type { FaultKind } from '../health/faults/fault.ts';
import { revisionFaultOf } from '../health/recorded-faults.ts';

/** A stack's revisions, oldest first. */
export type Revisions = readonly StackRevision[];

/** The faults of an unverified revision itself. Others say only why its deploy did not finish. */
const ownFaultKinds: ReadonlySet<FaultKind | undefined> = new Set([
  'routes-unproven',
  'crashed-after-deploy',
  'release-rejected',
]);

/** Whether the services that the revision changed were seen to be healthy. */
export function isVerified({ status, awaitsUnchanged }: StackRevision): boolean {
  return status === 'healthy' || awaitsUnchanged === true;
}

/** The newest verified revision, or else the newest that is not known to have failed. */
export function lastWorking(revisions: Revisions): StackRevision | undefined {
  return (
    revisions.findLast(isVerified) ??
    revisions.findLast(
      (revision) => revision.status === 'unverified' && !ownFaultKinds.has(revisionFaultOf(revision)?.kind),
    )
  );
}

/** The revision that `stack rollback` restores by default. The last revision is never chosen, because it describes the stack as it is. */
function defaultTarget(revisions: Revisions): StackRevision | undefined {
  const [before, last] = [revisions.at(-2), revisions.at(-1)];
  // Detect a deploy that has not changed anything yet. A detached deploy gets its revision before it writes its first change.
  const isUnwritten = last?.action === 'deploy' && before?.current === true && before.status !== 'failed';
  // Normally, skip revisions that equal the current state. Do not skip them after a failed deploy: services may have rolled themselves
  // back, and the stack must not go back a second step.
  const mustDiffer = last?.status !== 'failed' && last?.action !== 'untracked' && !isUnwritten;
  const isRedundant = ({ current, isCurrentAsScaled, revision }: StackRevision): boolean =>
    current || isCurrentAsScaled === true || revision === last?.restored;
  return lastWorking(revisions.slice(0, -1).filter((one) => !mustDiffer || !isRedundant(one)));
}

export type Choice =
  | { readonly target: StackRevision }
  | { readonly code: 'notFound' | 'failedPrecondition'; readonly message: string };

/** The revision that `stack rollback` restores, or why there is none. `number` 0 selects the default. */
export function chooseRevision(stack: string, revisions: Revisions, number: number): Choice {
  if (revisions.length === 0) return { code: 'notFound', message: `no such stack: ${stack}; see \`tsctl stack ls\`` };
  const target = number === 0 ? defaultTarget(revisions) : revisions.find(({ revision }) => revision === number);
  if (target !== undefined) return { target };
  const hint = `see \`tsctl stack history ${stack}\``;
  if (number !== 0) return { code: 'notFound', message: `stack ${stack} has no revision ${number}; ${hint}` };
  return { code: 'failedPrecondition', message: `stack ${stack} has no earlier revision that worked; ${hint}` };
}
