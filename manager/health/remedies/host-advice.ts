/** Completes the entry of a node that is down, and those of its consequences, with what the probe of its host has found. */
import { isExpectedBack } from '../../../proto/model/cluster/shutdown.ts';
import type { Fault } from '../../../proto/model/health/faults/fault.ts';
import type { Node } from '../../../proto/model/index.ts';
import { ingressSettingsOf, isIngressNode } from '../../../proto/model/routes/ingress-settings.ts';
import { clusterVersion, type View } from '../../store/index.ts';
import { nameOf, need, suggest, type Check, type Need, type Remedy } from '../check.ts';
import { probePeriodMs, type HostProbes, type HostLiveness } from '../facts/host-probes.ts';
import type { Probes } from './index.ts';
import { nodeRecoveryStep } from './nodes.ts';
import { stepRecheckMs, withStep } from './ways.ts';

/** How soon an entry is judged again to pick up the result of a host's first probe. */
const firstResultMs = 1000;
/** How long a host is down before its replacement is the next step. */
const lostMs = 10 * 60_000;
const nodePrefix = need('node', '');

const findings: Partial<Record<HostLiveness, string>> = {
  agent: 'its agent runs, but has no session with the leader',
  host: 'the host answers, so its agent has probably stopped; its containers cannot look up names',
  nothing: 'the host does not answer the leader, so it is off or only cut off; start it or repair its network',
};

/** The replacement of a host that has long been down. While services wait for data on the host, their own entries have the next step. */
function replacementOf(view: View, node: Node, nowMs: number): Remedy | undefined {
  const isAwaited = view
    .lookup('VOLUME', 'node', node.id)
    .some(({ claims }) =>
      claims.some(({ nodeId, service, slot }) => nodeId === node.id && slot !== 0 && view.byName('SERVICE', service)),
    );
  if (nowMs - node.updatedAtMs < lostMs || isAwaited || clusterVersion(view) < 5) return undefined;
  const isAmbiguous = view.nodesWithHostname(node.description.hostname).length > 1;
  return suggest('machine replace', isAmbiguous ? node.id : nameOf(node));
}

/** What a dead host means for the domains. The text names none, because credentials that are limited to a stack see the entry too. */
function domainsText(view: View, node: Node): string | undefined {
  const settings = ingressSettingsOf(view);
  if (view.routedServices().length === 0 || !isIngressNode(node, settings)) return undefined;
  const hasOther = view.list('NODE').some((one) => one.status.state !== 'DOWN' && isIngressNode(one, settings));
  if (isExpectedBack(node)) return hasOther ? 'every domain fails for the visitors sent to it' : 'every domain is down';
  // A host that went silent may only be cut off. Its proxy then still gets visitors, but its tasks lack the services on other nodes.
  return hasOther ? 'even if the host runs, every domain can fail for visitors sent to it' : 'every domain may be down';
}

/** Adds to the check of `node-down` how much of the host still answers, and the step that follows from that. */
export function withHostState(check: Check, probes: HostProbes): Check {
  return {
    ...check,
    judge(view, nodeId, context) {
      const verdict = check.judge(view, nodeId, context);
      const node = view.get('NODE', nodeId);
      if (verdict.state !== 'failing' || node === undefined) return verdict;
      const liveness = probes.livenessOf(node);
      const isHostUp = liveness === 'agent' || liveness === 'host';
      const recovery = nodeRecoveryStep(node, liveness);
      const replacement = !recovery && liveness === 'nothing' ? replacementOf(view, node, context.nowMs) : undefined;
      const clauses = [
        verdict.description.cause,
        !isExpectedBack(node) && findings[liveness],
        !isHostUp && domainsText(view, node),
        replacement && 'if it is lost for good, replace it',
      ];
      const description = {
        ...verdict.description,
        cause: clauses.filter(Boolean).join('; '),
        remedy: recovery?.remedy ?? replacement ?? verdict.description.remedy,
        ...(recovery?.wait !== undefined && { wait: recovery.wait }),
        isHostUp,
      };
      const againAtMs = context.nowMs + (liveness === 'pending' ? firstResultMs : probePeriodMs);
      return { ...verdict, description, expiresAtMs: Math.min(verdict.expiresAtMs ?? Infinity, againAtMs) };
    },
  };
}

/** The fault of the first node that an entry needs and that is down. */
export function downNodeAmong(view: View, needs: readonly Need[] = []): Fault | undefined {
  const node = needs
    .filter((id) => id.startsWith(nodePrefix))
    .map((id) => view.get('NODE', id.slice(nodePrefix.length)))
    .find((one) => one?.status.state === 'DOWN' && one.status.hasLeft !== true);
  return node && { kind: 'node-down', params: { nodeId: node.id, hostname: nameOf(node) } };
}

/** Gives the entries that a node which is down causes, and that have no fault of their own, the step that brings the node back. */
export function withNodeRecovery(check: Check, probes: Probes): Check {
  return {
    ...check,
    judge(view, subject, context) {
      const verdict = check.judge(view, subject, context);
      if (verdict.state !== 'failing' || verdict.description.wait !== undefined) return verdict;
      const fault = downNodeAmong(view, verdict.description.needs);
      if (fault === undefined) return verdict;
      const expiresAtMs = Math.min(verdict.expiresAtMs ?? Infinity, context.nowMs + stepRecheckMs);
      return { ...verdict, description: withStep(verdict.description, fault, { view, probes }), expiresAtMs };
    },
  };
}
