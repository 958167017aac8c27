/** Risks for what a user has turned off for a while, and may have forgotten. */
import { isGlobal, isJob, optionsOf, type Service } from '../../../proto/model/index.ts';
import { domainOf } from '../../../proto/model/routes/routes.ts';
import { successorOf } from '../../../proto/model/services/rollback-hazard.ts';
import { stackOf } from '../../../proto/model/stacks/stack.ts';
import { isStandby, needsTasks } from '../../routes/index.ts';
import type { View } from '../../store/index.ts';
import { covered, nameOf, suggest, type Check } from '../check.ts';
import { allServices, serviceOf, serviceRemoved } from '../checks/services.ts';
import { intendedReplicas, startRemedy } from '../remedies/start-advice.ts';
import { isMember, risk, riskDelays } from './risk.ts';

function hasRoutedTraffic(view: View, service: Service): boolean {
  return (
    domainOf(service)?.routes.some((route) => needsTasks(view, route) && !isStandby(view, service, route)) === true
  );
}

/** Detects a service that was scaled to 0, or stopped while the rest of its stack runs. A domain that is down has a problem or a note. */
export const serviceStopped: Check = {
  kind: 'service-stopped',
  ...riskDelays,
  subjects: allServices,
  affected({ kind, object, previous }, view) {
    const idsOf = (stack = ''): string[] => view.lookup('SERVICE', 'stack', stack).map(({ id }) => id);
    if (kind === 'DEPLOYMENT') return object.status.state === previous?.status.state ? [] : idsOf(object.status.stack);
    if (kind !== 'SERVICE') return [];
    return [object.id, ...(object.stopped === previous?.stopped ? [] : idsOf(stackOf(object.spec)))];
  },
  judge(view, id, { isNeeded }) {
    const service = serviceOf(view, id);
    if (service === undefined) return serviceRemoved;
    const { name, mode, replicas } = service.spec;
    const isStopped = service.stopped === true;
    if (!isStopped && (isGlobal(mode) || replicas > 0)) return { state: 'ok', cause: 'the service was started' };
    const stack = stackOf(service.spec) ?? '';
    const siblings = view.lookup('SERVICE', 'stack', stack);
    const isLasting = (one: Service): boolean => !isJob(one.spec.mode) || optionsOf(one).schedule !== undefined;
    const intended = intendedReplicas(view, service);
    const isMeant = isStopped ? siblings.every((one) => one.stopped === true || !isLasting(one)) : intended === 0;
    const isReplaced = successorOf(service, siblings) !== undefined;
    if (isMeant || isReplaced || !isLasting(service) || view.get('STACK', stack)?.preview !== undefined)
      return { state: 'removed', cause: 'the service is not meant to run' };
    const start = startRemedy(view, service);
    if (start === undefined || hasRoutedTraffic(view, service)) return covered;
    const description = {
      object: name,
      title: `service ${name} is ${isStopped ? 'stopped' : 'scaled to 0'}`,
      cause: `it does no work until you start it${isStopped ? ', although the rest of its stack runs' : ''}`,
      remedy: start,
      serviceIds: [id],
    };
    // It is no longer a mere risk once another service fails without it.
    return isNeeded === true ? { state: 'failing', description } : risk(description);
  },
};

/** Detects a node that is up, but takes no tasks. */
export const nodeDrained: Check = {
  kind: 'node-drained',
  ...riskDelays,
  subjects: (view) => view.list('NODE').map(({ id }) => id),
  affected: ({ kind, object }) => (kind === 'NODE' ? [object.id] : []),
  judge(view, id) {
    const node = view.get('NODE', id);
    if (!isMember(node)) return { state: 'removed', cause: 'the node is no longer in the cluster' };
    if (node.spec.availability === 'ACTIVE') return { state: 'ok', cause: 'the node is active again' };
    if (node.status.state !== 'READY') return covered;
    const object = nameOf(node);
    return risk({
      object,
      title: `node ${object} is ${node.spec.availability === 'DRAIN' ? 'drained' : 'paused'}`,
      cause: 'it takes no tasks, not even those of a node that fails; make it active once its maintenance is over',
      remedy: suggest('node update', '--availability', 'active', object),
      nodeIds: [id],
    });
  },
};
