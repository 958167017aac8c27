/** Detects the unfinished states of a cluster: a promotion, an upgrade, or encryption that was asked for but is not in effect. */
import { listSome } from '../../../proto/base/text/list-some.ts';
import { notUpgraded, unfinishedUpgradeOf } from '../../../proto/model/cluster/upgrade-state.ts';
import { managerFailureOf } from '../../../proto/model/health/conditions.ts';
import type { Node } from '../../../proto/model/index.ts';
import { hasInactiveEncryption, isEncrypted } from '../../../proto/model/network/encryption.ts';
import { stackOf } from '../../../proto/model/stacks/stack.ts';
import { covered, flapMs, nameOf, need, suggest, type Check } from '../check.ts';
import { memberOf } from './nodes.ts';

/** How long a new manager may take to start and catch up with the leader. */
const promotionMs = 120_000;
/** How long an upgrade of all nodes may take before notification targets are told that it is unfinished. */
const upgradeMs = 30 * 60_000;

function lacksVote({ spec, manager }: Node): boolean {
  return spec.role === 'MANAGER' && manager?.voter !== true;
}

export const managerNotVoting: Check = {
  kind: 'manager-not-voting',
  delayMs: (_, state) => (state === 'ok' ? flapMs : promotionMs),
  subjects: (view) =>
    view
      .list('NODE')
      .filter(lacksVote)
      .map(({ id }) => id),
  affected: ({ kind, object, previous }) =>
    kind === 'NODE' && [object, previous].some((node) => node?.spec.role === 'MANAGER') ? [object.id] : [],
  judge(view, nodeId) {
    const node = memberOf(view, nodeId);
    if (node?.spec.role !== 'MANAGER') return { state: 'removed', cause: 'the node is no longer a manager' };
    if (!lacksVote(node)) return { state: 'ok', cause: 'the manager votes' };
    if (node.status.state !== 'READY') return covered;
    const object = nameOf(node);
    const failure = managerFailureOf(node);
    const state =
      node.manager === undefined ? 'has not joined the other managers' : 'has not caught up with the leader';
    const description = {
      object,
      title: `the manager on node ${object} is not voting`,
      cause: failure || `it ${state}, so it does not count toward the quorum`,
      remedy: suggest('doctor'),
      nodeIds: [nodeId],
      needs: [need('manager', nodeId)],
    };
    // Only a manager that runs needs time to join and catch up.
    return { state: 'failing', description, listDelayMs: failure === '' ? promotionMs : 0 };
  },
};

export const upgradeUnfinished: Check = {
  kind: 'upgrade-unfinished',
  delayMs: (_, state) => (state === 'ok' ? 0 : upgradeMs),
  subjects: () => ['cluster'],
  affected: ({ kind, object, previous }) =>
    kind === 'NODE' && [object, previous].some((node) => node && unfinishedUpgradeOf(node)) ? ['cluster'] : [],
  judge(view) {
    const nodes = view.list('NODE').filter((node) => node.status.hasLeft !== true && unfinishedUpgradeOf(node));
    if (nodes.length === 0) return { state: 'ok', cause: 'the upgrade was finished or rolled back' };
    const isTrial = nodes.some((node) => unfinishedUpgradeOf(node) === 'trial');
    // A trial can be finished only once it has reached every node.
    const trialStep = notUpgraded(view.list('NODE')).length === 0 ? '--finish' : '--trial';
    const description = {
      object: 'cluster',
      title: `the upgrade is ${isTrial ? 'on trial' : 'not finished'} on ${listSome(nodes.map(nameOf).toSorted(), 3)}`,
      cause: 'features that store new data are off; `tsctl machine upgrade --rollback` returns to the previous release',
      remedy: suggest('machine upgrade', ...(isTrial ? [trialStep] : [])),
      isRisk: true,
    };
    return { state: 'failing', description, listDelayMs: 0 };
  },
};

export const versionsMixed: Check = {
  kind: 'versions-mixed',
  delayMs: (_, state) => (state === 'ok' ? 0 : upgradeMs),
  subjects: () => ['cluster'],
  affected({ kind, action, object, previous }) {
    if (kind !== 'NODE') return [];
    const isSame =
      object.description.version === previous?.description.version &&
      object.status.hasLeft === previous.status.hasLeft &&
      unfinishedUpgradeOf(object) === unfinishedUpgradeOf(previous);
    return action === 'removed' || !isSame ? ['cluster'] : [];
  },
  judge(view) {
    const nodes = view
      .list('NODE')
      .filter(({ description, status }) => description.version !== '' && status.hasLeft !== true);
    const groups = [...Map.groupBy(nodes, ({ description }) => description.version)];
    if (groups.length < 2) return { state: 'ok', cause: 'all nodes run the same version' };
    if (nodes.some(unfinishedUpgradeOf)) return covered;
    groups.sort(([a], [b]) => a.localeCompare(b, 'en', { numeric: true }));
    const versions = groups.map(([version, own]) => `${version} on ${listSome(own.map(nameOf).toSorted(), 3)}`);
    const description = {
      object: 'cluster',
      title: 'the nodes run different versions',
      cause: `${versions.join('; ')}; the older nodes lack the features and fixes of the newest version`,
      remedy: suggest('machine upgrade'),
      isRisk: true,
    };
    return { state: 'failing', description };
  },
};

export const networkUnencrypted: Check = {
  kind: 'network-unencrypted',
  subjects: (view) =>
    view
      .list('NETWORK')
      .filter(hasInactiveEncryption)
      .map(({ id }) => id),
  affected({ kind, object }, view) {
    if (kind === 'CLUSTER') return networkUnencrypted.subjects(view);
    return kind === 'NETWORK' ? [object.id] : [];
  },
  judge(view, id) {
    const network = view.get('NETWORK', id);
    if (network === undefined) return { state: 'removed', cause: 'the network was removed' };
    if (!hasInactiveEncryption(network) || isEncrypted(network, view.cluster()))
      return { state: 'ok', cause: 'the network is encrypted' };
    const stack = stackOf(network.spec);
    const description = {
      object: network.spec.name,
      title: `network ${network.spec.name} is not encrypted`,
      cause:
        'it was created by a version that ignored the option `encrypted`; create it again, or encrypt all networks',
      remedy: suggest('cluster update', '--data-path-encryption', 'on'),
      isRisk: true,
      ...(stack !== undefined && { stack }),
    };
    return { state: 'failing', description };
  },
};
