/** `detail` names the services and gives the figures. `cause` is the kind of the fault of a task that shows the failure, or empty. */
type Failure = Record<'detail' | 'cause', string> & Excuse;

/** `stopped` names a service that running ones use, and that was stopped when a rollback failed. */
type Excuse = Partial<Record<'stopped', string>>;

const detailOf = ({ detail }: Record<'detail', string>): string => detail;

/** Why an update, a deployment or a revision has failed. */
export const releaseFaults = {
  /** Tasks of the new version have failed, or are not ready. */
  'tasks-failed': (failure: Failure): string => detailOf(failure),
  /** The wait for the services ended before they had either converged or failed. */
  'not-converged': (failure: Failure): string => detailOf(failure),
  /** The new version runs, and fails more of its visitors' requests than the previous one did. */
  'requests-failed': detailOf,
  /** The new version runs, and the proxies cannot serve one of its routes. */
  'route-down': (failure: Record<'detail', string> & Excuse): string => detailOf(failure),
  /** A step of the deployment was refused or has failed, or another change has cancelled it. `mentions` lists the services in `detail`. */
  'step-failed': (failure: { detail: string; mentions?: string }): string => detailOf(failure),

  /** The revision stays unverified, although its tasks ran. */
  'routes-unproven': (): string => 'a domain was down or unchecked after the deploy',
  /** The revision had counted as healthy. `pattern` is `loop` for a crash loop, and otherwise `early`. */
  'crashed-after-deploy': ({ service, pattern }: Record<'service' | 'pattern', string>): string =>
    `${service} ${pattern === 'loop' ? 'failed repeatedly' : 'crashed soon'} after the deploy`,
  /** The revision had counted as healthy, but holds a release that is among its service's `failedReleases`. */
  'release-rejected': ({ service }: Record<'service', string>): string =>
    `${service} answered its visitors worse than the release before`,
};
