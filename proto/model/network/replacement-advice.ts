import type { NetworkSpec } from '../../gen/tallship/v1/NetworkSpec.ts';
import { stackOf } from '../stacks/stack.ts';

/** Tells the user how to move to a network with this subnet. A network never changes its subnet, so the new one gets an unused name. */
export function replacementAdvice(spec: NetworkSpec, subnet: string, isNameUsed: (name: string) => boolean): string {
  const next = unusedName(spec.name, isNameUsed);
  if (stackOf(spec) !== undefined)
    return `replace the network by setting \`name: ${next}\` and \`ipam: { config: [{ subnet: ${subnet} }] }\` for it in the Compose file, and deploy`;
  return (
    `run \`tsctl network create --driver overlay --subnet ${subnet} ${next}\`, and move each of its services with ` +
    `\`tsctl service update --network-rm ${spec.name} --network-add ${next} SERVICE\``
  );
}

function unusedName(name: string, isUsed: (name: string) => boolean): string {
  for (let number = 2; ; number += 1) {
    const candidate = `${name.slice(0, 56)}-${number}`;
    if (!isUsed(candidate)) return candidate;
  }
}
