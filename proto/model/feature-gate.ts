import type { ChangeInput } from '../gen/tallship/v1/Change.ts';
import type { TaskSpecInput } from '../gen/tallship/v1/TaskSpec.ts';
import { parseEncryptedOption } from './encryption.ts';
import { needsUpgrade } from './format.ts';
import type { Node } from './objects.ts';

const fields = (names: string): ReadonlySet<string> => new Set(names.split(/\s+/));

/** The spec fields of format version 1, whose nodes silently drop all others. These lists never change. */
const version1 = {
  task: fields(`container limits reservations restart placement networks logDriver forceUpdate`),
  container: fields(`image command args env workingDir user groups hostname labels stopSignal stopGraceMs tty
    openStdin readOnly init mounts secrets configs healthCheck capAdd capDrop sysctls ulimits
    extraHosts dns privileged devices securityOpt shmSizeBytes registryAuth oomScoreAdj pidMode
    ipcMode`),
  mount: fields(`type source target readOnly propagation createHostPath noCopy subpath volumeDriver
    volumeOptions volumeLabels tmpfsSizeBytes tmpfsMode`),
  attachment: fields(`network aliases driverOptions ipv4 ipv6`),
  resources: fields(`nanoCpus memoryBytes pids`),
  placement: fields(`constraints spread maxReplicasPerNode platforms`),
  data: fields(`name labels data`),
  cluster: fields(`name heartbeatPeriodMs taskHistory certificateLifetimeMs addressPools`),
};

function addedFields(message: object | null | undefined, known: ReadonlySet<string>): string[] {
  const isSet = (value: unknown): boolean =>
    typeof value === 'object' && value !== null ? Object.keys(value).length > 0 : Boolean(value);
  return Object.entries(message ?? {}).flatMap(([name, value]) => (!known.has(name) && isSet(value) ? [name] : []));
}

/** The settings of a task that only upgraded nodes know. */
export function newTaskFeatures(task: TaskSpecInput | null | undefined): string[] {
  return [
    ...addedFields(task, version1.task),
    ...addedFields(task?.container, version1.container),
    ...addedFields(task?.reservations, version1.resources),
    ...addedFields(task?.placement, version1.placement),
    ...(task?.container?.mounts ?? []).flatMap((mount) => addedFields(mount, version1.mount)),
    ...(task?.networks ?? []).flatMap((attachment) => addedFields(attachment, version1.attachment)),
  ];
}

export function newFeatures({ action, object }: ChangeInput): string[] {
  const isCreated = action !== 'UPDATE' && action !== 'DELETE';
  return [
    ...(isCreated && parseEncryptedOption(object?.network?.spec?.driverOptions) === true ? ['encrypted networks'] : []),
    ...(action === 'ROTATE' ? ['rotation'] : []),
    ...newTaskFeatures(object?.service?.spec?.task),
    ...addedFields((object?.secret ?? object?.config)?.spec, version1.data),
    ...addedFields(object?.cluster?.spec, version1.cluster),
  ];
}

const featureNames: Readonly<Record<string, string>> = {
  imageContent: 'built images',
  project: 'project files',
  forceRotate: 'root CA rotation',
  generic: 'generic resources',
};

/**
 * Why a change has to wait for an upgrade, if it does. All managers must know its fields. So must the workers that `isAffected` selects;
 * the scheduler keeps a service's tasks away from the others.
 */
export function upgradeRefusal(
  change: ChangeInput,
  nodes: readonly Node[],
  isAffected: (worker: Node) => boolean,
): string | undefined {
  const features = new Set(newFeatures(change).map((name) => featureNames[name] ?? name));
  const outdated = nodes.filter((node) => needsUpgrade(node) && (node.spec.role === 'MANAGER' || isAffected(node)));
  if (features.size === 0 || outdated.length === 0) return undefined;
  const hosts = outdated.map(({ description }) => description.hostname).sort();
  const subject = change.object?.service?.spec?.name ?? 'this change';
  return `${subject} uses settings that an earlier Tallship would ignore (${[...features].join(', ')}); upgrade ${hosts.join(', ')} first, or remove nodes that are gone`;
}
