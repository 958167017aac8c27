/**
 * Describes what each dashboard action would do, and which tsctl command performs it. The command runs its own checks and may still refuse.
 */
import { isGlobal, isJob, optionsOf, type Node, type Service, type Task } from '../../../proto/model/index.ts';
import type { VolumeCopy } from '../../../proto/gen/tallship/v1/VolumeCopy.ts';
import { manualScaleNote, manualScaleProblem } from '../../../proto/model/stacks/kept-scale.ts';
import { stoppedWarnings } from '../../../proto/model/stacks/stack-changes.ts';
import { specDifferences } from '../../../proto/model/stacks/stack-plan.ts';
import { stackLabel } from '../../../proto/model/stacks/stack.ts';
import { isActive } from '../../../proto/model/services/task-status.ts';
import { AppError } from '../../../proto/rpc/error.ts';
import { restartNote } from '../stack/project-copies.ts';
import { shortName } from '../stack/select.ts';
import { movesWithDrain } from '../volume/move.ts';
import { listSome } from '../../output/units.ts';
import { counted } from '../../dashboard/view/text.ts';

export interface Step {
  /** The arguments of `tsctl`. */
  readonly args: readonly string[];
  readonly effects: readonly string[];
  readonly warnings: readonly string[];
}

const namesMax = 8;

export function refuse(reason: string): never {
  throw new AppError('failedPrecondition', reason);
}

export function scaleStep(service: Service, replicas: number): Step {
  const { name, replicas: before } = service.spec;
  if (replicas === before) refuse(`${name} has ${counted(before, 'replica')} already`);
  const [problem, note] = [manualScaleProblem(service.spec, replicas), manualScaleNote(service.spec, replicas)];
  if (problem !== undefined) refuse(problem);
  const change = `${replicas > before ? 'Starts' : 'Stops'} ${counted(Math.abs(replicas - before), 'task')}`;
  return {
    args: ['service', 'scale', '--detach', `${name}=${replicas}`],
    effects: [
      `${change}: ${name} goes from ${before} to ${counted(replicas, 'replica')}.`,
      ...(replicas < before ? ['Files that a stopped task wrote outside its mounts are lost.'] : []),
    ],
    warnings: [
      ...(replicas === 0 ? [`${name} will be down until it is scaled up again. Its named volumes are kept.`] : []),
      ...(note === undefined ? [] : [note]),
      ...stoppedWarnings([service]),
    ],
  };
}

/** Describes a restart of a service. `downHosts` are the hosts that are down and have tasks of the service. */
export function restartStep(service: Service, downHosts: readonly string[]): Step {
  const { name, labels, mode, replicas, update } = service.spec;
  const stack = labels[stackLabel];
  if (optionsOf(service).schedule !== undefined)
    refuse(`${name} runs only on its schedule; to run it now, use \`tsctl service run ${name}\``);
  if (!isGlobal(mode) && replicas === 0) refuse(`${name} has no task to restart; scale it up instead`);
  const isAtOnce = update.parallelism === 0 || (!isGlobal(mode) && update.parallelism >= replicas);
  const pace = isAtOnce ? 'all at once' : 'in batches, and waits for each batch to be healthy';
  const isSingle = !isGlobal(mode) && replicas === 1;
  const effect = (): string => {
    if (service.stopped) return `Starts ${name}, which is stopped.`;
    if (isJob(mode)) return `Runs the job ${name} again.`;
    return isSingle ? `Replaces the only task of ${name}.` : `Replaces the tasks of ${name} ${pace}.`;
  };
  const isInterrupted = !service.stopped && !isJob(mode) && isAtOnce;
  return {
    args: stack ? stackRestart(stack, shortName(stack, name)) : ['service', 'update', '--detach', '--force', name],
    effects: [
      effect(),
      'Its image, settings and named volumes stay. Files written outside its mounts are lost.',
      stack
        ? 'Services that depend on it with `restart: true` restart too.'
        : 'It is in no stack, so this counts as an update: a rollback will no longer undo the one before.',
    ],
    warnings: [
      isInterrupted && `${name} may be down until a new task has started.`,
      downHosts.length > 0 &&
        `A task that needs its data or its place on ${listSome(downHosts, namesMax)} cannot start while that host is down.`,
      restartNote([service.spec]),
    ].filter((one) => typeof one === 'string'),
  };
}

function stackRestart(stack: string, key: string): string[] {
  return ['stack', 'restart', '--detach', `--project-name=${stack}`, ...(key.startsWith('-') ? ['--'] : []), key];
}

/** Describes a rollback of a service. `target` is the spec that the rollback would write. */
export function rollbackStep({ spec, update, ...service }: Service, target: Service['spec']): Step {
  const [from, to] = [spec, target].map(({ task }) => task.container.image.replace(/(@sha256:.{12}).*/, '$1'));
  // List only the names of the changed settings, because their values may be passwords.
  const paths = specDifferences(spec, target).map((line) =>
    line.replace(/: .*/s, '').replace(/^task\.(container\.)?/, ''),
  );
  const others = [...new Set(paths)].filter((path) => path !== 'image' && path !== 'replicas');
  if (paths.length === 0) refuse(`the previous spec of ${spec.name} is the same as its current one`);
  const isRepeat = ['ROLLING_BACK', 'ROLLBACK_PAUSED', 'ROLLBACK_COMPLETED'].includes(update.state);
  return {
    args: ['service', 'rollback', '--detach', spec.name],
    effects: [
      from === to ? `The image stays ${to}.` : `The image goes from ${from} back to ${to}.`,
      ...(paths.includes('replicas') ? [`The replicas go from ${spec.replicas} to ${target.replicas}.`] : []),
      ...(others.length === 0 ? [] : [`These settings go back: ${listSome(others, namesMax)}.`]),
      'Data in volumes is not rolled back, and neither are the other services of its stack.',
    ],
    warnings: [
      ...(isRepeat ? ['Its last change was a rollback. This one returns to the spec that was rolled back.'] : []),
      ...stoppedWarnings([{ ...service, spec, update }]),
    ],
  };
}

interface Drain {
  readonly node: Node;
  readonly nodes: readonly Node[];
  readonly tasks: readonly Task[];
  readonly copies: readonly VolumeCopy[];
}

export function drainStep({ node, nodes, tasks, copies }: Drain): Step {
  const name = node.description.hostname;
  if (node.spec.availability === 'DRAIN') refuse(`${name} is drained already`);
  const { moved = [], pinned = [] } = Object.groupBy(copies, (copy) =>
    movesWithDrain(node, copy) ? 'moved' : 'pinned',
  );
  const services = [...new Set(tasks.filter(isActive).map(({ serviceName }) => serviceName))].sort();
  const hasOther = nodes.some(
    (one) => one.id !== node.id && one.status.state === 'READY' && one.spec.availability === 'ACTIVE',
  );
  const waiting = pinned.filter((copy) => copy.services.length > 0);
  return {
    args: ['node', 'update', '--availability=drain', node.id],
    effects: [
      ...moved.map(
        ({ source }) =>
          `First moves the replicated volume ${source} to another host, which briefly stops its services.`,
      ),
      `${name} gets no new tasks until it is activated again.`,
      services.length === 0
        ? 'It runs no task now.'
        : `Stops its tasks of ${listSome(services, namesMax)}. Those that can run on another host start there.`,
    ],
    warnings: [
      ...(hasOther ? [] : ['No other host is ready and active, so these tasks have nowhere to go.']),
      ...waiting.map(
        ({ source, services: users }) => `${source} stays on ${name}: ${users.join(', ')} will wait for this host.`,
      ),
      ...(waiting.length === 0
        ? []
        : [`To take the data along, run \`tsctl node update --availability drain --move-volumes ${name}\` instead.`]),
    ],
  };
}

export function activateStep({ id, description: { hostname }, spec }: Node): Step {
  if (spec.availability === 'ACTIVE') refuse(`${hostname} is active already`);
  return {
    args: ['node', 'update', '--availability=active', id],
    effects: [
      `${hostname} takes tasks again, including those that wait for its data.`,
      'Tasks that have moved stay where they are; `tsctl service rebalance` spreads them again.',
    ],
    warnings: [],
  };
}
