/** Whether a volume's labels can work with the services that mount it, and with the cluster as it is. */
import type { Mount } from '../../../proto/gen/tallship/v1/Mount.ts';
import { versionOf } from '../../../proto/model/format.ts';
import { isGlobal, mountsOf, optionsOf, type VolumeUser } from '../../../proto/model/index.ts';
import { checkLabels } from '../../../proto/model/labels/check.ts';
import {
  copiesLabel,
  failoverLabel,
  obstacleToCopies,
  problemsOfVolumeLabels,
  volumeOptionsOf,
  type Labels,
} from '../../../proto/model/replication-options.ts';
import { outagePolicyLabel } from '../../../proto/model/service-options.ts';
import type { View } from '../../store/index.ts';
import { currentNodes, pinsNothing, stateOn } from '../inventory.ts';
import { isEligible } from '../pin.ts';
import { asksForOneCopy } from '../sharing.ts';
import { isSingle, slotsOf } from '../users.ts';
import { namedMountsOf } from './labels.ts';

export interface Findings {
  readonly errors: string[];
  /** What more nodes or managers, or the labels of another volume, can still put right. */
  readonly warnings: string[];
}

export interface CheckContext {
  readonly view: View;
  /** All services, as they will be. */
  readonly users: readonly VolumeUser[];
  readonly labelsOf: (name: string) => Labels;
}

interface Use {
  readonly user: VolumeUser;
  readonly mount: Mount;
}

const failoverManagersMin = 3;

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
    warnings.push(...nodeWarnings(copies, context.view));
    if (failover === 'auto') {
      errors.push(...uses.flatMap(failoverErrors));
      warnings.push(...managerWarnings(context.view), ...uses.flatMap((use) => failoverWarnings(use, context)));
    }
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
  return `a volume with separate copies on ${hostnames.join(', ')}; combine them with \`tsctl volume merge ${name}\`, or keep one and give up the others with \`tsctl volume forget\``;
}

function obstacleOfUse(name: string, { user, mount }: Use, uses: readonly Use[], view: View): string | undefined {
  const { name: service, mode, replicas } = user.spec;
  const kind = obstacleToCopies(mount.volumeLabels, { driver: mount.volumeDriver, options: mount.volumeOptions });
  if (kind !== undefined) return kind;
  if (isGlobal(mode)) return `a volume of the global service ${service}, which has a separate copy on each node`;
  if (replicas === 0) return undefined;
  const own = slotsOf(user, view).flatMap((slot) => mountsOf(user, slot).filter(({ source }) => source === name));
  if (own.length === 0) return `a volume that service ${service} labels disposable`;
  if (own.some((one) => one.perSlot || asksForOneCopy(user, one)) || uses.some((use) => isSingle(use.user)))
    return undefined;
  return `a volume of which the ${replicas} replicas of service ${service} get a separate copy on each node; use one replica, or put {{.Task.Slot}} in the volume's name`;
}

function failoverErrors({ user }: Use): string[] {
  const { name, update, rollback } = user.spec;
  const start = `${failoverLabel}=auto cannot be combined with`;
  if (update.order === 'START_FIRST' || rollback?.order === 'START_FIRST')
    return [`${start} the start-first order of service ${name}; use stop-first`];
  return optionsOf(user).outagePolicy === 'OUTAGE_WAIT'
    ? [`${start} ${outagePolicyLabel}=wait on service ${name}`]
    : [];
}

function nodeWarnings(copies: number, view: View): string[] {
  const nodes = currentNodes(view);
  const usable = nodes.filter((node) => versionOf(node) >= 3).length;
  if (usable >= copies) return [];
  const cause = usable < nodes.length ? `only ${usable} can keep one; upgrade the others` : `the cluster has ${usable}`;
  return [
    `${copiesLabel}=${copies} needs ${copies} nodes, but ${cause}; the missing copies are made once there are enough`,
  ];
}

function managerWarnings(view: View): string[] {
  const managers = currentNodes(view).filter(({ spec }) => spec.role === 'MANAGER').length;
  if (managers >= failoverManagersMin) return [];
  return [
    `${failoverLabel}=auto needs ${failoverManagersMin} managers, but the cluster has ${managers}; until then, fail over with \`tsctl volume promote\``,
  ];
}

function failoverWarnings({ user }: Use, { view, labelsOf }: CheckContext): string[] {
  const start = `service ${user.spec.name} cannot fail over`;
  const nodes = currentNodes(view);
  if (nodes.length > 1 && nodes.filter((node) => isEligible(user, node)).length < 2)
    return [`${start}, because its placement allows no second node`];
  return mountsOf(user, slotsOf(user, view)[0] ?? 1)
    .filter(({ source }) => volumeOptionsOf(labelsOf(source)).failover !== 'auto')
    .filter(({ source }) => !nodes.some((node) => pinsNothing(stateOn(view, node, source))))
    .map(({ source }) => `${start} while it also keeps data in ${source}, which lacks ${failoverLabel}=auto`);
}
