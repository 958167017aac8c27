import type { Mutation } from '../mutations.ts';

const checks = 'manager/health/checks';

/** At least one for each rule of the judge about the list and its advice. */
const faults: readonly Omit<Mutation, 'world'>[] = [
  {
    name: 'failing requests are not noticed',
    seed: 19,
    file: `${checks}/requests.ts`,
    find: 'countRequests(stats).errors > 0',
    replace: 'false',
  },
  {
    name: 'a failing notification target is not noticed',
    seed: 23,
    file: `${checks}/notify-targets.ts`,
    find: 'describeFailure(target) ?? describeRefusals(target)',
    replace: 'describeRefusals(target)',
  },
  {
    name: 'a clean reboot is a problem',
    seed: 26,
    file: `${checks}/nodes.ts`,
    find: 'if (isExpectedBack(node))',
    replace: 'if (false)',
  },
  {
    name: 'a task is blamed for the errors of its whole service',
    seed: 135,
    file: `${checks}/domain-diagnosis.ts`,
    find: "verdicts.periodsOf('requests-failing', id).at(-1)?.verdict.state === 'failing'",
    replace: 'false',
  },
  {
    name: 'the advice for a hung task is its log',
    seed: 12,
    file: `${checks}/domain-diagnosis.ts`,
    find: "fault.kind === 'ROUTE_FAULT_STALLED'",
    replace: 'false',
  },
  {
    name: 'the advice for a hung task stops the database',
    seed: 12,
    file: 'manager/health/remedies/restart-advice.ts',
    find: "suggest('service update', '--force', name)",
    replace: "suggest('service scale', `${stack}_db=0`)",
  },
];

export const truthMutations = faults.map((fault): Mutation => ({
  ...fault,
  name: `truth: ${fault.name}`,
  world: 'truth',
}));
