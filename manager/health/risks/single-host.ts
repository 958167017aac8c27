import { isEqual, isGlobal, isJob, isWanted, type Node, type Service } from '../../../proto/model/index.ts';
import { acceptsTasks } from '../../../proto/model/cluster/shutdown.ts';
import { fitsElsewhere } from '../../scheduler/index.ts';
import { clusterVersion, type ChangeEvent, type View } from '../../store/index.ts';
import { reasonsToStay } from '../../volumes/index.ts';
import { nameOf, remedyForSome, suggest, tsctl, type Check } from '../check.ts';
import type { Facts } from '../facts/index.ts';
import { allGroups, changedGroups, groupOf, judgeGroup, scopeOf } from './groups.ts';
import { minuteMs, namesText, risk, riskDelays } from './risk.ts';

/** How often replicas on one node are judged again, because any task that ends may make room for them on another node. */
const recheckMs = 5 * minuteMs;

/** The node that runs every replica of a service that has several, or undefined while they are spread or are not all running. */
function onlyNodeOf(view: View, service: Service): Node | undefined {
  const { mode, replicas } = service.spec;
  if (isGlobal(mode) || isJob(mode) || replicas < 2) return undefined;
  const tasks = view.tasksOfService(service.id).filter(isWanted);
  const nodeId = tasks[0]?.nodeId ?? '';
  const isTogether = tasks.every((task) => task.nodeId === nodeId && task.status.state === 'RUNNING' && !task.leaving);
  const node = isTogether && tasks.length >= 2 ? view.get('NODE', nodeId) : undefined;
  return node?.status.state === 'READY' ? node : undefined;
}

function canSpread(view: View, service: Service): boolean {
  const [task] = view.tasksOfService(service.id).filter(isWanted).slice(-1);
  return task !== undefined && fitsElsewhere(view, task) && reasonsToStay(view)(task) === '';
}

/** Names the setting for automatic rebalancing in an upgraded cluster, whose user has not decided on it yet. */
function settingAdvice(view: View): string {
  if (view.cluster()?.spec.rebalanceDelayMs !== undefined || clusterVersion(view) < 5) return '';
  return `; to have replicas spread by themselves, run \`${tsctl('cluster', 'update', '--rebalance-delay', '5m')}\``;
}

/** Whether a change of a node can affect which tasks it takes. */
export function changesPlacement(event: ChangeEvent): boolean {
  if (event.kind !== 'NODE') return false;
  const summaryOf = (node: Node | undefined): unknown =>
    node && [node.spec, node.status.state, acceptsTasks(node), node.description.diskPressure];
  return event.action !== 'updated' || !isEqual(summaryOf(event.object), summaryOf(event.previous));
}

/** Detects services whose replicas all run on one node although another node could take some, as after that node has joined or returned. */
export function singleHost({ verdicts }: Facts): Check {
  /** The groups that have a service on one node, whose verdicts expire. Only they depend on the state of other nodes. */
  const concentrated = (): string[] => verdicts.watched('single-host');
  return {
    kind: 'single-host',
    ...riskDelays,
    subjects: allGroups,
    affected(event, view) {
      if (event.kind === 'CLUSTER') return concentrated();
      if (event.kind === 'TASK') return groupOf(view.get('SERVICE', event.object.serviceId));
      if (event.kind !== 'NODE' || !changesPlacement(event)) return changedGroups(event);
      const own = view.tasksOfNode(event.object.id).flatMap(({ serviceId }) => groupOf(view.get('SERVICE', serviceId)));
      return [...concentrated(), ...own];
    },
    judge(view, subject, { nowMs }) {
      return judgeGroup(view, subject, (group) => {
        const together = group.services.flatMap((service) => {
          const node = onlyNodeOf(view, service);
          return node === undefined ? [] : { service, node };
        });
        const timing = together.length === 0 ? {} : { expiresAtMs: nowMs + recheckMs };
        const found = together.filter(({ service }) => canSpread(view, service));
        if (found.length === 0) return { state: 'ok', cause: 'no replicas wait to be spread', ...timing };
        const services = found.map(({ service }) => service);
        const names = services.map(({ spec }) => spec.name).toSorted();
        const hosts = namesText(found.map(({ node }) => nameOf(node)));
        const description = {
          ...scopeOf(group, services),
          title: `all replicas of ${namesText(names)} run on one node`,
          cause: `they would stop together if ${hosts} failed, and another node has room for some of them${settingAdvice(view)}`,
          remedy: remedyForSome(names, (some) => suggest('service rebalance', ...some)),
          grade: Math.min(999, names.length),
        };
        return risk(description, timing);
      });
    },
  };
}
