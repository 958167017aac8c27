/** The next step for a node that is down, and for whatever waits for that node. */
import { isExpectedBack, rebootMsMax } from '../../../proto/model/cluster/shutdown.ts';
import type { Node } from '../../../proto/model/index.ts';
import { ingressSettingsOf, isIngressNode } from '../../../proto/model/routes/ingress-settings.ts';
import { clusterVersion, type View } from '../../store/index.ts';
import { commandOf, nameOf, suggest, tsctl, type Check, type Description } from '../check.ts';
import { probePeriodMs, type HostProbes, type SignOfLife } from '../host-probes.ts';

/** How soon an entry is judged again to pick up the result of a host's first probe. */
const firstResultMs = 1000;
/** How long a host is down before its replacement is the next step. */
const lostMs = 10 * 60_000;
const downPrefix = 'node-down/';

interface HostAdvice {
  /** What the entry of the node itself adds to its cause. */
  readonly finding?: string;
  /** The step that brings the node back. It is absent if the user has to act outside the cluster. */
  readonly step?: Pick<Description, 'remedy' | 'wait'>;
}

export function hostAdviceOf(node: Node, sign: SignOfLife): HostAdvice {
  const name = nameOf(node);
  if (isExpectedBack(node)) {
    const wait = `${name} may be rebooting, and rejoins by itself; if it is not back within ${rebootMsMax / 60_000} minutes, start it`;
    return { step: { remedy: suggest('node ls'), wait } };
  }
  switch (sign) {
    case 'agent':
      return {
        finding:
          'its agent still runs, but has no session with the leader; check that it can reach port 2377 of the managers',
        step: { remedy: suggest('doctor', name) },
      };
    case 'host':
      return {
        finding: `the host answers, so its agent has probably stopped; its containers still run, but cannot look up names, so requests that need another service fail there; if a restart does not help, \`${tsctl('doctor', name)}\` says why`,
        step: { remedy: suggest('machine ssh', name, 'sudo', 'systemctl', 'restart', 'tsagent') },
      };
    case 'nothing':
      return {
        finding: 'the host does not answer the leader; start it or repair its network, and it rejoins by itself',
      };
    case 'unknown':
      return {};
  }
}

/**
 * Offers to replace a host that does not answer, and makes that the next step once the host has been down for long. While services wait for
 * data on the host, their own entries have the next step.
 */
function withReplacement(advice: HostAdvice, view: View, node: Node, nowMs: number): HostAdvice {
  const isAwaited = view
    .lookup('VOLUME', 'node', node.id)
    .some(({ claims }) =>
      claims.some(({ nodeId, service, slot }) => nodeId === node.id && slot !== 0 && view.byName('SERVICE', service)),
    );
  if (advice.step !== undefined || isAwaited || clusterVersion(view) < 5) return advice;
  const isAmbiguous = view.nodesWithHostname(node.description.hostname).length > 1;
  const remedy = suggest('machine replace', isAmbiguous ? node.id : nameOf(node));
  if (nowMs - node.updatedAtMs < lostMs)
    return { finding: `${advice.finding}; if it is lost for good, run \`${commandOf(remedy)}\`` };
  return { finding: `${advice.finding}; if it is lost for good, replace it`, step: { remedy } };
}

/**
 * Says what a node that is down means for the domains. The proxy outlives the agent, so that depends on whether the host answers. The text
 * names no domain, because credentials that are limited to a stack see the entry too.
 */
function domainsText(view: View, node: Node, isHostUp: boolean): string | undefined {
  const settings = ingressSettingsOf(view);
  if (view.routedServices().length === 0 || !isIngressNode(node, settings)) return undefined;
  if (isHostUp) return 'its proxy may still serve the domains, but gets no changes';
  const hasOther = view.list('NODE').some((one) => one.status.state !== 'DOWN' && isIngressNode(one, settings));
  return hasOther
    ? 'it is an ingress node, so every domain is degraded, and fails for the visitors who are sent to this node'
    : 'it is an ingress node, and no other one is up, so every domain is down';
}

/**
 * Gives the entry of a node that is down, and the entries that it causes, the step that brings the node back. That step replaces a promotion
 * or a restore, because it loses no writes, and because the containers of a host that answers may still be writing.
 */
export function withHostAdvice(check: Check, probes: HostProbes): Check {
  const isOfNodes = `${check.kind}/` === downPrefix;
  return {
    ...check,
    observeStats(view, report, nowMs) {
      const node = view.get('NODE', report.nodeId);
      if (isOfNodes && node !== undefined) probes.observeReport(node);
      return check.observeStats?.(view, report, nowMs) ?? [];
    },
    judge(view, subject, context) {
      const verdict = check.judge(view, subject, context);
      if (isOfNodes && verdict.state !== 'failing') probes.forget(subject);
      if (verdict.state !== 'failing') return verdict;
      const { description } = verdict;
      const node = (isOfNodes ? [downPrefix + subject] : (description.causedBy ?? []))
        .filter((id) => id.startsWith(downPrefix))
        .map((id) => view.get('NODE', id.slice(downPrefix.length)))
        .find((one) => one?.status.state === 'DOWN' && one.status.hasLeft !== true);
      if (node === undefined) return verdict;
      const sign = probes.signOf(node);
      const advice = hostAdviceOf(node, sign);
      const { finding, step } =
        isOfNodes && sign === 'nothing' ? withReplacement(advice, view, node, context.nowMs) : advice;
      const fact = step === undefined ? description.cause : (description.fact ?? description.cause);
      const isHostUp = isOfNodes && (sign === 'agent' || sign === 'host');
      const cause = isOfNodes ? [fact, domainsText(view, node, isHostUp), finding].filter(Boolean).join('; ') : fact;
      const againAtMs = context.nowMs + (sign === 'unknown' ? firstResultMs : probePeriodMs);
      return {
        ...verdict,
        description: { ...description, cause, isHostUp, ...(description.wait === undefined && step) },
        expiresAtMs: Math.min(verdict.expiresAtMs ?? Infinity, againAtMs),
      };
    },
  };
}
