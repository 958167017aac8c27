/** What is known about the domains on nodes that have gone silent. Such a node may only be cut off, and still serve its visitors. */
import { isExpectedBack } from '../../../proto/model/cluster/shutdown.ts';
import type { Node, Service } from '../../../proto/model/index.ts';
import { runsProxy } from '../../../proto/model/routes/ingress-nodes.ts';
import { ingressSettingsOf } from '../../../proto/model/routes/ingress-settings.ts';
import type { View } from '../../store/index.ts';
import { nameOf } from '../check.ts';
import { namesText } from '../risks/risk.ts';

function isSilent(node: Node | undefined): boolean {
  return node?.status.state === 'DOWN' && node.status.hasLeft !== true && !isExpectedBack(node);
}

export function silentIngressNodes(view: View): Node[] {
  return view.list('NODE').filter((node) => isSilent(node) && runsProxy(node, ingressSettingsOf(view)));
}

/**
 * The state of a service's domains that fail on every node which reports, such as `down`. It names the silent proxies as exceptions while
 * a task of the service may still run on a silent node.
 */
export function downText(view: View, { id }: Service): string {
  const mayRun = view
    .tasksOfService(id)
    .some(({ nodeId, status }) => status.state === 'RUNNING' && isSilent(view.get('NODE', nodeId)));
  const names = mayRun ? silentIngressNodes(view).map(nameOf) : [];
  return names.length === 0 ? 'down' : `down, except possibly on ${namesText(names)}`;
}
