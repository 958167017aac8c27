import { timeoutSignal } from '../../../proto/base/clock.ts';
import type { Listener, Service, Task } from '../../../proto/model/index.ts';
import { hasTcpTargets, portProblemOf, type PortProblem } from '../../../proto/model/health/port-problem.ts';
import { toListening, type Listening } from '../../../proto/model/network/observation.ts';
import { toAppError } from '../../../proto/rpc/error.ts';
import { note } from '../../base/io.ts';
import type { Context } from '../../context.ts';

const answerMsMax = 5000;

/**
 * Finds the container ports that are published or have a domain, but on which nothing reachable listens. Checks one task of each service,
 * and returns the problems by service ID.
 *
 * A note names each service whose node does not answer. With `notesErrors`, a note also names each service whose node returns an error, as
 * an older node does. A permission error gets no note, because a read-only credential may never run this check.
 */
export async function findPortProblems(
  context: Context,
  services: readonly Service[],
  tasks: readonly Task[],
  notesErrors = false,
  onNote = (line: string): unknown => note(context.io, line),
): Promise<Map<string, PortProblem>> {
  const problems = new Map<string, PortProblem>();
  const running = tasks.filter(({ status, desiredState }) => status.state === 'RUNNING' && desiredState === 'RUNNING');
  const byService = Map.groupBy(
    running.toSorted((a, b) => b.specVersion - a.specVersion || a.createdAtMs - b.createdAtMs),
    ({ serviceId }) => serviceId,
  );
  const check = async (service: Service): Promise<void> => {
    const [task] = byService.get(service.id) ?? [];
    if (task === undefined || !hasTcpTargets(service)) return;
    const engine = await context.engine(task.nodeId);
    const path = `/tallship/network/listeners/${task.status.containerId}`;
    const response = await engine.json<Listening | Listener[]>('GET', path, { query: { history: '1' }, signal });
    const problem = portProblemOf(
      service,
      toListening(response),
      context.io.clock.now() - (task.status.goodSinceMs || task.status.atMs),
    );
    if (problem !== undefined) problems.set(service.id, problem);
  };
  const describeError = (error: unknown): string | undefined => {
    const { code, message } = toAppError(error);
    return notesErrors && code !== 'forbidden' ? message : undefined;
  };
  const signal = timeoutSignal(context.io.clock, answerMsMax);
  const timeout = new Promise<string>((resolve) =>
    signal.addEventListener('abort', () => resolve('its node did not answer in time')),
  );
  await Promise.all(
    services.map(async (service) => {
      const failure = await Promise.race([check(service).catch(describeError), timeout]);
      if (failure) onNote(`note: service ${service.spec.name}: its ports were not checked: ${failure}`);
    }),
  );
  return problems;
}

/** Checks the services' ports once at the end of a deploy. It returns its notes instead of printing them, and never fails. */
export async function checkPorts(
  context: Context,
  services: readonly Service[],
  tasks: readonly Task[],
): Promise<{ notes: string[]; hasProblems: boolean }> {
  const notes: string[] = [];
  const problems = await findPortProblems(context, services, tasks, false, (line) => notes.push(line));
  for (const { id, spec } of services) {
    const problem = problems.get(id);
    if (problem !== undefined)
      notes.push(`${problem.isCertain ? 'warning' : 'note'}: service ${spec.name}: ${problem.text}`);
  }
  return { notes, hasProblems: problems.size > 0 };
}
