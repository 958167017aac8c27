/** Brings the findings of `doctor` into line with the leader's list, which knows more than one look at a host can find. */
import type { OpenProblem } from '../../../proto/gen/tallship/v1/OpenProblem.ts';
import type { Finding } from '../../../proto/model/health/host-checks.ts';

/** The kinds of entry for the checks, or the parts of them, that the leader judges from the whole cluster's state. */
export const kindsOfCheck: Readonly<Record<string, readonly string[]>> = {
  clock: ['clock-skew'],
  disk: ['disk-filling', 'disk-low', 'pool-filling', 'pool-low', 'bind-filling'],
  ports: ['proxy-failed'],
  reachability: ['link-down', 'link-degraded'],
  tables: ['kernel-table-full'],
  domains: ['proxy-failed', 'proxy-blocked'],
  node: ['node-down', 'host-sick', 'manager-unreachable', 'manager-not-voting', 'network-fault'],
};

interface Entries {
  readonly problems: readonly OpenProblem[];
  readonly risks: readonly OpenProblem[];
  readonly acknowledged?: readonly OpenProblem[];
}

function isAbout({ kind, failedChecks }: OpenProblem, check: string): boolean {
  return kindsOfCheck[check]?.includes(kind) === true || failedChecks?.names.includes(check) === true;
}

/** Pure. A problem of the node fails the check that it belongs to. A risk or an acknowledged entry makes that check a warning. */
export function asListed<T extends Finding>(finding: T, nodeId: string, list: Entries): T {
  const isOwn = (entry: OpenProblem): boolean => entry.nodeIds.includes(nodeId) && isAbout(entry, finding.check);
  const problem = list.problems.find(isOwn);
  const entry = problem ?? [...list.risks, ...(list.acknowledged ?? [])].find(isOwn);
  const status = problem === undefined ? 'warning' : 'error';
  if (entry === undefined || finding.status === 'error' || finding.status === status) return finding;
  const own = finding.status === 'ok' ? '' : `${finding.detail}; `;
  return { ...finding, status, detail: `${own}${entry.title}: ${entry.cause}` };
}
