/** Connects the problem of a service to what may have caused it: a service that it needs, or a failed release. */
import { dataMountsOf, writableMountsOf } from '../../../proto/model/data/data-mounts.ts';
import { isGlobal, isJob, type Node, type Service } from '../../../proto/model/index.ts';
import { successorOf } from '../../../proto/model/services/rollback-hazard.ts';
import { hasFailed, isServing } from '../../../proto/model/services/task-status.ts';
import { stackOf } from '../../../proto/model/stacks/stack.ts';
import { dependenciesOf, namesService, type ChangeEvent, type View } from '../../store/index.ts';
import { nameOf, suggest, type Check, type Description, type Remedy } from '../check.ts';
import { taskStep } from '../remedies/ways.ts';
import { isCrashing } from './services.ts';

/** Adds causes to the verdicts of a check whose subjects are services. */
export function withCauses(check: Check): Check {
  const failing = new Set<string>();
  return {
    ...check,
    affected: (event, view) => [...check.affected(event, view), ...(canChangeCauses(event) ? failing : [])],
    judge(view, id, context) {
      const verdict = check.judge(view, id, context);
      const service = view.get('SERVICE', id);
      if (verdict.state !== 'failing' || service === undefined) {
        failing.delete(id);
        return verdict;
      }
      failing.add(id);
      const description = withDependencies(view, service, verdict.description);
      const causedBy = [...(description.causedBy ?? []), ...failedReleases(view, service), ...missingData(view, id)];
      const isInLog = description.remedy.kind === 'service logs';
      // A full disk can explain only a failure of the application itself, for which the advice is to read the log.
      const ofLog = isInLog && {
        logSource: id,
        writerIds: [id, ...neededServices(view, service).map((one) => one.id)],
      };
      const remedy = (isInLog ? description.insteadOfLog : undefined) ?? description.remedy;
      return { ...verdict, description: { ...ofLog, ...description, remedy, causedBy } };
    },
  };
}

/** Points from a deploy that was rolled back to a failing service that the blamed one needs, because the next deploy would fail too. */
export function withFailedDependency(check: Check): Check {
  return {
    ...check,
    judge(view, stack, context) {
      const verdict = check.judge(view, stack, context);
      const last = view.lookup('DEPLOYMENT', 'stack', stack).findLast(({ recorded }) => recorded !== 'exempt');
      if (verdict.state !== 'failing' || verdict.description.wait !== undefined) return verdict;
      if (last?.status.rollback === undefined || last.status.rollback.error !== undefined) return verdict;
      const blamed = last.blamedServices.flatMap((name) => view.byName('SERVICE', name) ?? []);
      for (const service of blamed.flatMap((one) => neededServices(view, one))) {
        const tasks = view.tasksOfService(service.id).toSorted((a, b) => a.createdAtMs - b.createdAtMs);
        const failed = tasks.findLast(hasFailed);
        if (failed === undefined || (tasks.some(isServing) && !isCrashing(view, service))) continue;
        const cause = `${verdict.description.cause}; it needs ${service.spec.name}, which is failing`;
        return {
          ...verdict,
          description: { ...verdict.description, ...taskStep(cause, { view, service, task: failed }) },
        };
      }
      return verdict;
    },
  };
}

/** The IDs of the problems that would report that a service's data was deleted. */
function missingData(view: View, serviceId: string): string[] {
  const mounts = view.tasksOfService(serviceId).flatMap((task) => dataMountsOf(task));
  return [...new Set(mounts.map(({ source }) => `data-missing/${source}`))];
}

function canChangeCauses({ kind, object, previous }: ChangeEvent): boolean {
  if (kind === 'TASK') return isServing(object) !== (previous !== undefined && isServing(previous));
  if (kind === 'DEPLOYMENT') return object.status.state !== previous?.status.state;
  if (kind === 'NODE') return object.description.diskPressure !== previous?.description.diskPressure;
  return kind === 'SERVICE';
}

function withDependencies(view: View, service: Service, description: Description): Description {
  // A dependency can explain only a failure of the application itself, for which the advice is to read the log.
  if (description.remedy.kind !== 'service logs') return description;
  const needed = neededServices(view, service);
  const down = needed.filter(({ id }) => !view.tasksOfService(id).some(isServing));
  const causes = down.flatMap(({ id }) => [`crash-loop/${id}`, `restarting/${id}`, `tasks-failing/${id}`]);
  const causedBy = [...(description.causedBy ?? []), ...causes];
  const [cramped] = down.length > 0 ? [] : needed.flatMap((one) => crampedWriters(view, one));
  if (cramped !== undefined) {
    const cause = `${description.cause}; it needs ${cramped.name}, whose node ${nameOf(cramped.node)} is low on disk space`;
    return { ...description, cause, causedBy: [...causedBy, `disk-low/${cramped.node.id}`] };
  }
  const stopped = down.find((one) => startRemedy(view, one) !== undefined);
  const remedy = stopped && startRemedy(view, stopped);
  if (stopped === undefined || remedy === undefined) return { ...description, causedBy };
  const cause = `${description.cause}; it needs ${stopped.spec.name}, which is stopped`;
  const successor = successorOf(stopped, view.lookup('SERVICE', 'stack', stackOf(service.spec) ?? ''));
  return successor === undefined
    ? { ...description, causedBy, cause, remedy }
    : { ...description, causedBy, cause: `${cause}, and which ${successor.spec.name} may have replaced` };
}

/** The nodes without disk space on which a service writes data. A database may keep running there, and fail every query. */
function crampedWriters(view: View, { id, spec }: Service): { name: string; node: Node }[] {
  return view.tasksOfService(id).flatMap((task) => {
    const node = isServing(task) && writableMountsOf(task).length > 0 ? view.get('NODE', task.nodeId) : undefined;
    return node?.description.diskPressure ? [{ name: spec.name, node }] : [];
  });
}

/** The long-running services of its stack that a service depends on, or names in its command or environment. */
function neededServices(view: View, { id, spec }: Service): Service[] {
  const stack = stackOf(spec);
  if (stack === undefined) return [];
  const declaredBy = (serviceName: string): string[] => dependenciesOf(view, { serviceName, labels: spec.labels });
  const declared = declaredBy(spec.name);
  const { dependencies = [] } = { ...view.lookup('DEPLOYMENT', 'stack', stack).at(-1) };
  const oneShots = dependencies.filter(({ on }) => on.until === 'UNTIL_COMPLETED').map(({ on }) => on.name);
  return view.lookup('SERVICE', 'stack', stack).filter((other) => {
    const { name, mode } = other.spec;
    if (other.id === id || other.removing || isJob(mode) || oneShots.includes(name)) return false;
    return declared.includes(name) || (namesService(spec.task, other) && !declaredBy(name).includes(spec.name));
  });
}

/** The number of replicas that a service should have: that of its stack's last deploy, or else the one before it was last changed. */
export function intendedReplicas(view: View, { spec, previousSpec }: Service): number {
  const stack = stackOf(spec);
  if (stack === undefined) return previousSpec?.replicas ?? 0;
  const last = view.lookup('DEPLOYMENT', 'stack', stack).findLast(({ recorded }) => recorded !== 'exempt');
  const revision = view.get('REVISION', `${stack}/${last?.status.rollback?.revision ?? last?.status.revision}`);
  return revision?.services.find(({ name }) => name === spec.name)?.replicas ?? 0;
}

/** The command that brings back the replicas of a service that was scaled to 0. */
export function scaleRemedy(view: View, service: Service): Remedy {
  return suggest('service scale', `${service.spec.name}=${Math.max(1, intendedReplicas(view, service))}`);
}

/** The command that starts a service which a user has stopped or scaled to 0. There is none during a deployment, which would refuse it. */
export function startRemedy(view: View, service: Service): Remedy | undefined {
  const { spec, stopped, awaitedDeployment } = service;
  const stack = stackOf(spec) ?? '';
  if (view.lookup('DEPLOYMENT', 'running').some(({ status }) => status.stack === stack)) return undefined;
  if (stopped === true)
    return awaitedDeployment === undefined ? suggest('stack start', '-p', stack, spec.name) : undefined;
  return !isGlobal(spec.mode) && spec.replicas === 0 ? scaleRemedy(view, service) : undefined;
}

/** The IDs of the problems that report the failure of the update, deploy or rollback which gave the service its current spec. */
function failedReleases(view: View, { id, spec, specVersion, update }: Service): string[] {
  const stack = stackOf(spec) ?? '';
  const last = view.lookup('DEPLOYMENT', 'stack', stack).findLast(({ recorded }) => recorded !== 'exempt');
  const isWritten = last !== undefined && specVersion > last.startVersion && specVersion <= last.version;
  const { state, rollback } = { ...last?.status };
  const isLeft = state === 'DEPLOYMENT_FAILED' && (rollback === undefined || rollback.error !== undefined);
  return [
    ...(isWritten && isLeft ? [`deploy-failed/${stack}`] : []),
    ...(update.state === 'UPDATE_PAUSED' ? [`update-failed/${id}`] : []),
  ];
}
