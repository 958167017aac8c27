import { flapMs, nameOf, need, suggest, type Check, type Verdict } from '../check.ts';

export const floatingIpDown: Check = {
  kind: 'floating-ip-down',
  delayMs: () => flapMs,
  subjects: (view) => view.list('FLOATING_IP').map(({ id }) => id),
  affected: ({ kind, object }) => (kind === 'FLOATING_IP' ? [object.id] : []),
  judge(view, address) {
    const ip = view.get('FLOATING_IP', address);
    if (ip === undefined || ip.removing) return { state: 'removed', cause: 'the floating IP was removed' };
    const needs = ip.lease === undefined ? [] : [need('node', ip.lease.nodeId)];
    const failing = (title: string, cause: string): Verdict => ({
      state: 'failing',
      description: { object: address, title, cause, remedy: suggest('ingress ip ls'), isCritical: true, needs },
    });
    if (ip.lease === undefined || ip.lease.durationMs === 0)
      return failing(`no node holds floating IP ${address}`, ip.releaseReason || 'no node has taken it');
    const node = view.get('NODE', ip.lease.nodeId);
    const holder = `node ${node === undefined ? ip.lease.nodeId : nameOf(node)}`;
    // Do not include the hook's output in the cause, because it may quote a secret.
    return ip.lease.ready
      ? { state: 'ok', cause: `${holder} holds it` }
      : failing(`floating IP ${address} may not reach ${holder}`, `hook ${ip.spec.hook} has not succeeded`);
  },
};
