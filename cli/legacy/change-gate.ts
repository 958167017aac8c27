import { featuresOfChange, upgradeRefusal } from '../../proto/gate/feature-gate.ts';
import type { ChangeInput } from '../../proto/gen/tallship/v1/Change.ts';
import type { ServiceSpec } from '../../proto/gen/tallship/v1/ServiceSpec.ts';
import type { Node, Service } from '../../proto/model/index.ts';
import { namesInterfaces } from '../../proto/model/network/interface-name.ts';
import { AppError } from '../../proto/rpc/error.ts';

/**
 * Refuses changes that an older manager would store incompletely. Managers make the same check, but cannot do so for fields that were added
 * after their own version.
 */
export async function requireUpgraded(
  changes: readonly ChangeInput[],
  listNodes: () => Promise<Node[]>,
  listServices: (names: string[]) => Promise<Service[]>,
): Promise<void> {
  const gated = changes.filter((change) => featuresOfChange(change).length > 0);
  if (gated.length === 0) return;
  const nodes = await listNodes();
  for (const change of gated.filter((one) => upgradeRefusal(one, nodes, () => false) !== undefined)) {
    const name = change.object?.service?.spec?.name;
    const present =
      name === undefined ? undefined : (await listServices([name])).find(({ spec }) => spec.name === name);
    const refusal = upgradeRefusal(change, nodes, () => false, present?.spec);
    if (refusal !== undefined) throw new AppError('failedPrecondition', refusal);
  }
}

interface Lister {
  list(kind: 'NODE'): Promise<Node[]>;
  list(kind: 'SERVICE', filter: { names: string[] }): Promise<Service[]>;
}

/** Refuses a deploy that names interfaces while a manager is too old to refuse it. Such a manager would store the names to no effect. */
export function requireInterfaceNamesKnown(specs: readonly ServiceSpec[], control: Lister): Promise<void> {
  return requireUpgraded(
    specs.filter(({ task }) => namesInterfaces(task.networks)).map((spec) => ({ object: { service: { spec } } })),
    () => control.list('NODE'),
    (names) => control.list('SERVICE', { names }),
  );
}
