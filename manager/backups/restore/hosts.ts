/** Decides which node gets each restored copy of the data, and adapts placement constraints that name hosts which are gone. */
import type { ServiceSpec } from '../../../proto/gen/tallship/v1/ServiceSpec.ts';
import type { BackupSource } from '../../../proto/model/backups/backups.ts';
import { versionOf } from '../../../proto/model/cluster/format-version.ts';
import { isGlobal, lackingPlacement, mountsOf, optionsOf } from '../../../proto/model/index.ts';
import { parseConstraint, unmetConstraints, type Node } from '../../../proto/model/index.ts';
import { AppError } from '../../../proto/rpc/index.ts';
import { isSick } from '../../../proto/model/health/conditions.ts';
import { membersOn } from '../../scheduler/index.ts';
import { describeAll } from '../../volumes/inventory/node-inventory.ts';
import { unfinishedTasks } from '../../volumes/tasks.ts';
import { Users } from '../../volumes/inventory/users.ts';
import { copyOn, type Volumes } from '../../volumes/volumes.ts';
import { isUp } from './state.ts';

/** A node that holds data, or held it at the time of the backup. */
export interface Host {
  readonly nodeId: string;
  readonly hostname: string;
}

/** The ID of the node that currently holds the copy which corresponds to a backed-up copy. Empty if there is none. */
export function currentHolder(volumes: Volumes, { source, slot }: BackupSource, backedUpId: string): string {
  const volume = volumes.get(source);
  const claimed = slot === 0 ? volume.ownerNodeId : volume.claims.find((claim) => claim.slot === slot)?.nodeId;
  if (claimed) return claimed;
  const holders = volumes.holdersOf(source).filter(({ id }) => copyOn(volume, id)?.state !== 'COPY_STALE');
  const same = holders.find(({ id }) => id === backedUpId);
  return (same ?? (slot === 0 && holders.length === 1 ? holders[0] : undefined))?.id ?? '';
}

export function requireUsable(node: Node): void {
  const { hostname } = node.description;
  if (!isUp(node)) throw new AppError('failedPrecondition', `${hostname} is down`);
  if (versionOf(node) < 3) throw new AppError('failedPrecondition', `${hostname} is too old to restore; upgrade it`);
}

export interface SuccessorOptions {
  readonly volumes: Volumes;
  /** The nodes of the backed-up cluster. */
  readonly saved: readonly Node[];
  /** The node that the user chose with `--to`, which replaces every host. */
  readonly chosen: Node | undefined;
  /** Whether a replacement node gets the old node's labels that it lacks. */
  readonly inheritsLabels: boolean;
}

/** Assigns one replacement node to each host that is gone, so that data that was on one host stays together. */
export class Successors {
  readonly #options: SuccessorOptions;
  readonly #byOldId = new Map<string, Node>();
  readonly #labels = new Map<string, Readonly<Record<string, string>>>();
  readonly #users: Users;

  constructor(options: SuccessorOptions) {
    this.#options = options;
    this.#users = Users.of(options.volumes.view);
  }

  /** The complete labels of each node that inherits labels from an old host, by node ID. */
  get labels(): ReadonlyMap<string, Readonly<Record<string, string>>> {
    return this.#labels;
  }

  /**
   * Returns the node that replaces an old host, and chooses it on the first call. `sources` is the data that the host had, and `created`
   * are the new services that use that data.
   */
  of(old: Host, sources: readonly string[] = [], created: readonly ServiceSpec[] = []): Node {
    const known = this.#byOldId.get(old.nodeId);
    if (known !== undefined) return known;
    const node = this.#options.chosen ?? this.#choose(old, sources, created);
    this.#byOldId.set(old.nodeId, node);
    const labels = { ...this.#saved(old)?.spec.labels, ...this.#labelled(node).spec.labels };
    const isNew = Object.keys(labels).length > Object.keys(node.spec.labels).length;
    if (this.#options.inheritsLabels && isNew) this.#labels.set(node.id, labels);
    return node;
  }

  /** The spec with constraints that this cluster can meet, given the nodes that get the service's data. */
  adapt(spec: ServiceSpec, dataNodes: readonly Node[], warn: (text: string) => void): ServiceSpec {
    const { placement } = spec.task;
    const renamed = placement.constraints.map((text) => {
      const next = this.#rename(text);
      if (next !== text) warn(`service ${spec.name} gets the constraint ${next} instead of ${text}`);
      return next;
    });
    const unmetBy = (node: Node): string[] => unmetConstraints(this.#labelled(node), renamed);
    const [fewest = []] = this.#usable()
      .map(unmetBy)
      .toSorted((a, b) => a.length - b.length);
    // Never drop the constraints of a global service, because it would then run on every node.
    const unmet = isGlobal(spec.mode) ? [] : dataNodes.length > 0 ? dataNodes.flatMap(unmetBy) : fewest;
    for (const text of new Set(unmet)) warn(`service ${spec.name} loses the constraint ${text}, which cannot be met`);
    const constraints = renamed.filter((text) => !unmet.includes(text));
    return { ...spec, task: { ...spec.task, placement: { ...placement, constraints } } };
  }

  #rename(text: string): string {
    const constraint = parseConstraint(text);
    if (typeof constraint === 'string' || !constraint.equal) return text;
    if (!['node.id', 'node.hostname'].includes(constraint.attribute)) return text;
    const named = this.#options.saved.filter((node) => unmetConstraints(node, [text]).length === 0);
    const old = named.find(isUp) ?? named[0];
    const node = old && this.of({ nodeId: old.id, hostname: old.description.hostname });
    if (node === undefined || unmetConstraints(node, [text]).length === 0) return text;
    return `node.hostname==${node.description.hostname}`;
  }

  #choose(old: Host, sources: readonly string[], created: readonly ServiceSpec[]): Node {
    const { volumes, saved } = this.#options;
    const users = sources.flatMap((source) => this.#users.sharing(source));
    const lacks = (node: Node): string | undefined => {
      const [member] =
        node.id === old.nodeId ? [] : users.flatMap(({ spec }) => membersOn(node.id, spec.name, volumes.view));
      const unmet = users.map(({ spec }) => lackingPlacement(node, spec.task)?.one).find(Boolean);
      return unmet ?? (member && `has member ${member}, which needs its own node`);
    };
    const usable = this.#usable();
    const suitable = usable.filter((node) => lacks(node) === undefined);
    const others = users.flatMap((user) => mountsOf(user, 1)).filter(({ source }) => !sources.includes(source));
    const taken = [...this.#byOldId.values()];
    // Ranks a node by these rules, in order of priority. Lower is better, and the first rule in which two nodes differ decides.
    const ranksOf = (node: Node): number[] => [
      Number(!others.some(({ source }) => volumes.get(source).ownerNodeId === node.id)),
      Number(node.id !== old.nodeId),
      Number(node.description.hostname !== old.hostname),
      Number(node.spec.availability !== 'ACTIVE' || isSick(node) || node.description.diskPressure !== undefined),
      created.flatMap(({ task }) => unmetConstraints(node, task.placement.constraints)).length,
      sources.filter((source) => copyOn(volumes.get(source), node.id) !== undefined).length,
      taken.filter(({ id }) => id === node.id).length +
        Number(saved.some(({ description }) => description.hostname === node.description.hostname)),
      Number(node.spec.role !== (this.#saved(old)?.spec.role ?? 'WORKER')),
      unfinishedTasks(node.id, volumes.view).length,
    ];
    const [best] = suitable
      .map((node) => ({ node, ranks: ranksOf(node) }))
      .toSorted((a, b) => a.ranks.map((rank, at) => rank - (b.ranks[at] ?? 0)).find(Boolean) ?? 0);
    if (best !== undefined) return best.node;
    const reasons = usable.map((node) => `${node.description.hostname} ${lacks(node)}`).join(', ');
    const subject = describeAll(sources, this.#options.volumes.view) || 'the services';
    // If the services are members of a group, such as a database cluster, advise only adding a node. A spare node receives just the lost
    // copy, while naming another member's node would replace that member's copy.
    const advice = users.some((user) => optionsOf(user).memberOf)
      ? 'add a node, and name it with --to'
      : "add a node, change the service's placement, or name a node with --to and change it afterwards";
    const detail = reasons === '' ? 'none is ready, active and upgraded' : `${reasons}; ${advice}`;
    throw new AppError('failedPrecondition', `no node can take ${subject} from ${old.hostname}: ${detail}`);
  }

  #usable(): Node[] {
    return this.#options.volumes.nodes.filter(
      (node) => isUp(node) && versionOf(node) >= 3 && node.spec.availability !== 'DRAIN',
    );
  }

  #saved({ nodeId }: Host): Node | undefined {
    return this.#options.saved.find(({ id }) => id === nodeId);
  }

  #labelled(node: Node): Node {
    return { ...node, spec: { ...node.spec, labels: this.#labels.get(node.id) ?? node.spec.labels } };
  }
}
