/** The remedies for a node that is down. They come before all others for whatever waits for that node. */
import { isExpectedBack, rebootMsMax } from '../../../proto/model/cluster/shutdown.ts';
import { suggest } from '../../../proto/model/health/remedy.ts';
import type { Node } from '../../../proto/model/index.ts';
import { nameOf } from '../check.ts';
import type { HostLiveness } from '../facts/host-probes.ts';
import type { Advice, Present, Remedies } from './advice.ts';

/** The step that brings back a node that is down. It is undefined if the user has to act outside the cluster. */
export function nodeRecoveryStep(node: Node, liveness: HostLiveness): Advice | undefined {
  const name = nameOf(node);
  if (isExpectedBack(node)) {
    const wait = `${name} may be rebooting, and rejoins by itself; if it is not back within ${rebootMsMax / 60_000} minutes, start it`;
    return { remedy: suggest('node ls'), wait, manual: wait };
  }
  if (liveness === 'agent')
    return { remedy: suggest('doctor', name), purpose: 'its host still answers, so find out why it has no session' };
  if (liveness !== 'host') return undefined;
  const remedy = suggest('machine ssh', name, 'sudo', 'systemctl', 'restart', 'tsagent');
  return { remedy, purpose: 'its host still answers, so restart its agent' };
}

/** What is left of a node. `nothing` is also the answer for one that has left the cluster or was removed. */
function livenessOf(node: Node | undefined, { probes }: Present): HostLiveness {
  if (node === undefined || node.status.hasLeft === true) return 'nothing';
  return node.status.state === 'DOWN' && probes !== undefined ? probes.livenessOf(node) : 'pending';
}

function nodeRecoverySteps(nodeId: string, present: Present): Advice[] {
  const node = present.view.get('NODE', nodeId);
  if (node?.status.state !== 'DOWN' || node.status.hasLeft === true) return [];
  const step = nodeRecoveryStep(node, livenessOf(node, present));
  return step === undefined ? [] : [step];
}

/**
 * Withholds the ways that give up a node until its host is known not to answer. Bringing it back loses no writes, and the containers of
 * a host that answers may still be writing. `look` shows the ways later.
 */
export function unlessAlive(
  nodeId: string,
  present: Present,
  look: Advice['remedy'],
  ways: () => readonly Advice[],
): readonly Advice[] {
  const recovery = nodeRecoverySteps(nodeId, present);
  if (recovery.length > 0) return recovery;
  const isPending = livenessOf(present.view.get('NODE', nodeId), present) === 'pending';
  return isPending ? [{ remedy: look, manual: 'the leader is testing whether its host answers' }] : ways();
}

/** The command that shows all the ways for a task that waits. */
export function listWaiting({ service }: Present): Advice['remedy'] {
  return service === undefined ? suggest('node ls') : suggest('service ps', '--no-trunc', service.spec.name);
}

export const nodeRemedies: Remedies = {
  'node-down': ({ params }, present) => nodeRecoverySteps(params.nodeId, present),
  'node-awaited': ({ params: { nodeId, hostname } }, present) =>
    unlessAlive(nodeId, present, listWaiting(present), () => [
      { remedy: listWaiting(present), manual: 'bring it back' },
      { remedy: suggest('node update', '--availability', 'drain', hostname), purpose: 'replace the task' },
    ]),
};
