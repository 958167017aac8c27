import type { Service } from '../../proto/model/index.ts';
import { isServing } from '../../proto/model/services/task-status.ts';
import { stackOf } from '../../proto/model/stacks/stack.ts';
import { listSome } from '../output/units.ts';
import { byNumber, type Topology } from './model.ts';
import { listHosts } from './summary.ts';
import { isRetired, shouldServe, type Workloads } from './workloads.ts';

const namesMax = 6;

/** The verdict for a past time without faults. `unmeasured` names the hosts that have no path measurements for that time. */
export function pastVerdict(unmeasured: readonly string[] = [], title?: string): string {
  const scope = title === undefined ? '' : ` for ${title}`;
  const caveat = unmeasured.length === 0 ? '' : ` (no measurements from ${listHosts(unmeasured)})`;
  return `no outage of a network path was recorded${scope} at this time${caveat}`;
}

/** Says which of `services` cannot answer, so that a verdict on the network is not mistaken for a verdict on them. */
export function describeIdle({ atMs }: Topology, workloads: Workloads, services: readonly Service[]): string[] {
  const isPast = atMs !== undefined;
  const running = Map.groupBy(
    workloads.tasks.filter((task) => task.status.state === 'RUNNING' && !isRetired(task)),
    ({ serviceId }) => serviceId,
  );
  const conditionOf = (service: Service): string | undefined => {
    const { id, spec, stopped } = service;
    if (stopped) return 'stopped';
    if (running.get(id)?.some(isServing)) return undefined;
    if (spec.mode === 'REPLICATED' && spec.replicas === 0) return 'scaled to 0';
    if (!shouldServe(workloads, service)) return undefined;
    return running.has(id) ? 'no healthy task' : 'no running task';
  };
  return [...Map.groupBy(services, conditionOf)].flatMap(([condition, own]) => {
    if (condition === undefined) return [];
    const stack = condition === 'stopped' ? wholeStack(own, workloads) : undefined;
    if (stack)
      return isPast
        ? `stack ${stack} was stopped`
        : `stack ${stack} is stopped; \`tsctl stack start ${stack}\` starts it`;
    const names = listSome(own.map(({ spec }) => spec.name).sort(byNumber), namesMax);
    const verbs = isPast ? { have: ['had', 'had'], be: ['was', 'were'] } : { have: ['has', 'have'], be: ['is', 'are'] };
    const [singular, plural] = condition.startsWith('no ') ? verbs.have : verbs.be;
    return own.length === 1 ? `service ${names} ${singular} ${condition}` : `services ${names} ${plural} ${condition}`;
  });
}

/** The name of the stack that consists of exactly the services `own`, if there is one. */
function wholeStack(own: readonly Service[], { services }: Workloads): string | undefined {
  const stack = own[0] && stackOf(own[0].spec);
  return services.every((one) => own.includes(one) === (stackOf(one.spec) === stack)) ? stack : undefined;
}
