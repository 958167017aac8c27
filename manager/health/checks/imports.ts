import { quoteForShell } from '../../../proto/base/text/command-line.ts';
import type { DockerCopy } from '../../../proto/gen/tallship/v1/DockerCopy.ts';
import type { NodeAudit } from '../../../proto/gen/tallship/v1/NodeAudit.ts';
import { stackOf } from '../../../proto/model/stacks/stack.ts';
import type { View } from '../../store/index.ts';
import { flapMs, remedyForSome, suggest, type Check, type Description, type Remedy } from '../check.ts';
import type { Facts } from '../facts/index.ts';
import { nodeCheck } from '../network/audit-checks.ts';

/** An import whose client has gone away after the deploy. Its subject is a stack's name. */
export const importUnfinished: Check = {
  kind: 'import-unfinished',
  delayMs: () => flapMs,
  subjects: (view) => [
    ...new Set(view.list('SERVICE').flatMap(({ importing, spec }) => (importing && stackOf(spec)) ?? [])),
  ],
  affected({ kind, object, previous }) {
    if (kind === 'DEPLOYMENT') return [object.status.stack];
    return kind === 'SERVICE' && (object.importing ?? previous?.importing) ? [stackOf(object.spec) ?? ''] : [];
  },
  judge(view, stack) {
    const services = view.lookup('SERVICE', 'stack', stack).filter(({ importing, removing }) => importing && !removing);
    const address = services[0]?.importing?.address;
    if (address === undefined) return { state: 'removed', cause: 'the import has ended' };
    if (view.lookup('DEPLOYMENT', 'running').some(({ status }) => status.stack === stack))
      return { state: 'ok', cause: 'the stack is being deployed' };
    return {
      state: 'failing',
      description: {
        object: stack,
        title: `the import of stack ${stack} has not finished`,
        cause: `its published ports and domains stay closed; repeat the import in the project's directory, or return to Docker${address === 'localhost' ? ', on the Docker host' : ''}`,
        remedy: suggest('stack import --undo', '-p', stack, address),
        serviceIds: services.map(({ id }) => id),
      },
    };
  },
};

/** Docker runs a project on a node again, while the cluster still has the stack that it was imported as. */
export function dockerCopyRunning(facts: Facts): Check {
  const describe = (audit: NodeAudit, node: string, view: View): Omit<Description, 'object'> => {
    const copies = copiesOfStacks(audit, view);
    const forStack = (_: View, name: string): Description | undefined => {
      const own = copies.filter(({ stack }) => stack === name);
      return own.length === 0 ? undefined : describeCopies(own, node);
    };
    return { ...describeCopies(copies, node), nodeIds: [], forStack };
  };
  return nodeCheck(facts, 'docker-copy-running', (audit, view) => copiesOfStacks(audit, view).length > 0, describe, 0);
}

/** Leaves out the projects whose stack the user has removed, in order to go back to Docker. */
function copiesOfStacks({ dockerCopies }: NodeAudit, view: View): DockerCopy[] {
  return dockerCopies.filter(({ stack }) => view.lookup('SERVICE', 'stack', stack).some(({ removing }) => !removing));
}

function describeCopies(copies: readonly DockerCopy[], node: string): Description {
  const [first, second] = copies;
  const names = copies.flatMap(({ containers }) => containers.map(quoteForShell));
  // A container that Compose has recreated has its restart policy back, and would start again after a reboot. `docker update` prints the
  // names that it was given.
  const stop = (some: readonly string[]): Remedy =>
    suggest('machine ssh', node, `sudo docker stop $(sudo docker update --restart no ${some.join(' ')})`);
  return {
    object: node,
    ...(first !== undefined && second === undefined && { stack: first.stack }),
    title: `Docker on ${node} runs a second copy of ${copies.map(({ stack }) => `stack ${stack}`).join(' and ')}`,
    cause: `its containers were started after the import; what they write to Docker's volumes never reaches the cluster, and they can corrupt a directory that the stack uses too; stop them, and whatever starts them`,
    remedy: remedyForSome(names, stop),
  };
}
