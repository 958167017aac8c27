/** Checks whether a volume's labels can work with the services that mount it, and with the current cluster. */
import { command } from '../../../proto/base/text/command-line.ts';
import type { Mount } from '../../../proto/gen/tallship/v1/Mount.ts';
import { isGlobal, mountsOf, optionsOf, type VolumeUser } from '../../../proto/model/index.ts';
import { checkLabels } from '../../../proto/model/labels/check.ts';
import {
  copiesLabel,
  describeFailoverLabel,
  obstacleToCopies,
  problemsOfVolumeLabels,
  volumeOptionsOf,
  type Labels,
} from '../../../proto/model/data/replication-options.ts';
import { outagePolicyLabel } from '../../../proto/model/services/service-options.ts';
import { clusterVersion, type View } from '../../store/index.ts';
import { keepOneAdvice } from '../inventory/copies.ts';
import { currentNodes, pinsNothing, stateOn } from '../inventory/node-inventory.ts';
import { asksForOneCopy, canShareNode } from '../placement/sharing.ts';
import { isSingle, slotsOf, Users } from '../inventory/users.ts';
import { namedMountsOf } from './labels.ts';
import { predictShortfalls } from './shortfalls.ts';
import { slotAdvice } from '../changes/slot-advice.ts';

export interface Findings {
  readonly errors: string[];
  /** Problems that more nodes or managers, or the labels of another volume, can still fix. */
  readonly warnings: string[];
}

export interface CheckContext {
  readonly view: View;
  /** All services, in their state after the change. */
  readonly users: readonly VolumeUser[];
  readonly labelsOf: (name: string) => Labels;
}

interface Use {
  readonly user: VolumeUser;
  readonly mount: Mount;
}

export function checkSettings(name: string, context: CheckContext): Findings {
  const labels = context.labelsOf(name);
  const { copies, failover } = volumeOptionsOf(labels);
  const errors = problemsOfVolumeLabels(labels);
  const warnings = checkLabels('volume', labels).flatMap(({ message, isWarning }) => (isWarning ? message : []));
  if (errors.length === 0 && copies > 1) {
    const uses = context.users.flatMap((user) =>
      namedMountsOf(user, context.view).flatMap(([source, mount]) => (source === name ? { user, mount } : [])),
    );
    const obstacle =
      obstacleOnNodes(name, context.view) ??
      uses.map((use) => obstacleOfUse(name, use, uses, context.view)).find(Boolean);
    if (obstacle !== undefined) errors.push(`${copiesLabel} cannot be used on ${obstacle}`);
    if (failover === 'auto') errors.push(...uses.flatMap((use) => failoverErrors(use, labels, context.view)));
    const services = new Users();
    for (const user of context.users) services.set(user.spec.name, user);
    warnings.push(...predictShortfalls(name, { ...context, services, users: uses.map(({ user }) => user) }));
  }
  const named = (messages: string[]): string[] => [...new Set(messages)].map((text) => `volume ${name}: ${text}`);
  return { errors: named(errors), warnings: named(warnings) };
}

function obstacleOnNodes(name: string, view: View): string | undefined {
  if (name.includes('{{')) return 'a volume that is named after its node or task';
  if (currentNodes(view).some((node) => pinsNothing(stateOn(view, node, name))))
    return 'a volume that is disposable, a tmpfs or on a network file system';
  const current = view.get('VOLUME', name)?.copies.filter(({ state }) => state !== 'COPY_STALE') ?? [];
  if (current.length <= 1) return undefined;
  const hostnames = current.map(({ hostname }) => hostname).toSorted();
  return `a volume with separate copies on ${hostnames.join(', ')}; combine them with ${command('volume', 'merge', name)}, or ${keepOneAdvice(name, current, view)}`;
}

function obstacleOfUse(name: string, { user, mount }: Use, uses: readonly Use[], view: View): string | undefined {
  const { name: service, mode, replicas } = user.spec;
  const kind = obstacleToCopies(mount.volumeLabels, { driver: mount.volumeDriver, options: mount.volumeOptions });
  if (kind !== undefined) return kind;
  if (isGlobal(mode)) return `a volume of the global service ${service}, which has a separate copy on each node`;
  if (replicas === 0) return undefined;
  const own = slotsOf(user, view).flatMap((slot) => mountsOf(user, slot).filter(({ source }) => source === name));
  if (own.length === 0) return `a volume that service ${service} labels disposable`;
  const sharesCopy = isUpgraded(view) ? canShareNode(user) : own.some((one) => asksForOneCopy(user, one));
  if (sharesCopy || own.some((one) => one.perSlot) || uses.some((use) => isSingle(use.user))) return undefined;
  return `a volume of which the ${replicas} replicas of service ${service} get a separate copy on each node; use one replica, or ${slotAdvice(user.spec, { source: name, target: mount.target })}`;
}

function failoverErrors({ user }: Use, labels: Labels, view: View): string[] {
  const { name, update, rollback } = user.spec;
  const start = `${describeFailoverLabel(labels)} cannot be combined with`;
  if (!isUpgraded(view) && (update.order === 'START_FIRST' || rollback?.order === 'START_FIRST'))
    return [
      `${start} the start-first order of service ${name} before the cluster's upgrade is finished; finish it, or use stop-first`,
    ];
  return optionsOf(user).outagePolicy === 'OUTAGE_WAIT'
    ? [`${start} ${outagePolicyLabel}=wait on service ${name}`]
    : [];
}

/**
 * Whether no manager before format version 7 can lead any more. Such a leader gives a slot's new task no lease while the old task runs, so
 * a start-first update would never end. It also spreads the replicas of a replicated volume like those of any other.
 */
function isUpgraded(view: View): boolean {
  return clusterVersion(view) >= 7;
}
