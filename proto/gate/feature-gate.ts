import type { ChangeInput } from '../gen/tallship/v1/Change.ts';
import type { ServiceSpecInput } from '../gen/tallship/v1/ServiceSpec.ts';
import { parseEncryptedOption } from '../model/network/encryption.ts';
import { namesInterfaces } from '../model/network/interface-name.ts';
import { getsSingleInterface } from '../model/network/layout.ts';
import { isOlderThan, lastHandGatedVersion, versionOf } from '../model/cluster/format-version.ts';
import { unfinishedUpgradeOf } from '../model/cluster/upgrade-state.ts';
import { findLabel, label, type Holder } from '../model/labels/table.ts';
import { holdsOnStop } from '../model/services/service-options.ts';
import type { Labels } from '../model/labels/types.ts';
import type { Node, Task } from '../model/objects.ts';
import { isFenced } from '../model/cluster/outage.ts';
import type { ServiceName } from '../rpc/protocol.ts';
import { featuresOf, markOf, type Feature } from './marks.ts';

const featureNames: Readonly<Record<string, string>> = {
  imageContent: 'built images',
  project: 'project files',
  inEnv: 'secrets in environment variables',
  forceRotate: 'root CA rotation',
  generic: 'generic resources',
  inboundBitsPerSecond: 'bandwidth limits',
  outboundBitsPerSecond: 'bandwidth limits',
  asOfMs: '--as-of',
  copyIntervalMs: '--copy-interval',
  releaseWatchMs: '--release-watch',
  standbyRenewal: '--standby-renewal',
  dataPathDetours: '--data-path-detours',
  networkLayout: '--network-layout',
  singleInterface: 'layout compose',
  upgradedServices: '--upgrade-service',
  ROTATE: 'rotation',
};

/** An interface's name is a driver option, which earlier releases store and ignore. */
const interfaceNames: Feature = { name: 'interface_name', version: 6 };

/** Caches the features of each task spec, because the scheduler checks them for every node and the tasks of a service share one spec. */
const taskFeatures = new WeakMap<Task['spec'], readonly Feature[]>();

/** Returns undefined if the node is new enough to run the task, and otherwise the words that follow "needs an upgrade" in the message. */
export function missingFeature(node: Node, task: Task): string | undefined {
  const features = taskFeatures.get(task.spec) ?? [
    ...featuresOf('TaskSpec', task.spec),
    ...(namesInterfaces(task.spec.networks) ? [interfaceNames] : []),
  ];
  taskFeatures.set(task.spec, features);
  // A node that reports no version lacks every feature after format version 2. An agent of version 1 or 2 may report no capabilities at
  // all, but later agents always do.
  const missing = features.filter(
    ({ version }) => isOlderThan(node, version) || (version > 2 && versionOf(node) === 0),
  );
  if (missing.some(({ name }) => name === 'imageContent')) return 'to fetch built images';
  if (isFenced(task) && versionOf(node) < 2) return 'to fence tasks';
  if (holdsOnStop(task) && versionOf(node) < label.onStop.since) return `for ${label.onStop.key}`;
  return missing.length > 0 ? "for the service's settings" : undefined;
}

/**
 * The fields and labels in a change that need a format version above 1. Only specs are examined, because managers and agents write the rest
 * of an object and a client merely sends it back. A newer spelling of a label's value or an interface's name is ignored if the service's
 * `present` spec already has one, because an earlier release has stored it.
 */
export function featuresOfChange({ object, ...change }: ChangeInput, present?: ServiceSpecInput): Feature[] {
  const specs = Object.entries(object ?? {}).map(([kind, stored]) => [kind, stored && { spec: stored.spec }]);
  const features = featuresOf('Change', { ...change, object: Object.fromEntries(specs) });
  const isCreated = change.action !== 'UPDATE' && change.action !== 'DELETE';
  // Check labels and driver options separately, because they are map entries and have no `since` option in the protos.
  const spec = change.action === 'DELETE' ? undefined : object?.service?.spec;
  const spellings = labelFeaturesOf(present).flatMap(({ name, isSpelling }) => (isSpelling ? name : []));
  features.push(...labelFeaturesOf(spec).filter(({ name }) => !spellings.includes(name)));
  if (namesInterfaces(spec?.task?.networks) && !namesInterfaces(present?.task?.networks)) features.push(interfaceNames);
  const network = isCreated ? object?.network?.spec : undefined;
  if (network && getsSingleInterface(network)) features.push(...featuresOf('Network', { singleInterface: true }));
  const isEncrypted = parseEncryptedOption(network?.driverOptions) === true;
  return isEncrypted ? [{ name: 'encrypted networks', version: 2 }, ...features] : features;
}

type LabelFeature = Feature & { readonly isSpelling?: boolean };

function labelFeaturesOf(spec: ServiceSpecInput | undefined): LabelFeature[] {
  const container = spec?.task?.container;
  return [
    ...(container?.mounts ?? []).flatMap(({ volumeLabels }) => featuresOfLabels('volume', volumeLabels ?? {})),
    ...featuresOfLabels('service', { ...container?.labels, ...spec?.labels }),
  ];
}

export function featuresOfLabels(holder: Holder, labels: Labels): LabelFeature[] {
  return Object.entries(labels).flatMap(([key, text]) => {
    const known = findLabel(holder, key);
    const value = known?.wasExact ? known.type.parse(text.trim(), () => undefined, labels) : undefined;
    const plain = typeof value === 'boolean' ? String(value) : text.trim().toLowerCase();
    if (value !== undefined && !Array.isArray(value) && text !== plain)
      return { name: `${key} spelt ${JSON.stringify(text)}, not "${plain}"`, version: 4, isSpelling: true };
    if (known === label.failover && value === 'fast') return { name: `${key}=fast`, version: 4 };
    if (known === label.preStart) return text.includes('once') ? { name: key, version: 6, isSpelling: true } : [];
    // Format version 3 accepts only a single TCP port in this label, so any other value needs version 4.
    if (known === label.port) return /^\d+(\/tcp)?$/i.test(text.trim()) ? [] : { name: key, version: 4 };
    return known?.gate === undefined ? [] : { name: key, version: known.since };
  });
}

/**
 * Returns the error message if a change needs nodes to be upgraded first. All managers must know the change's fields, and so must the
 * workers that `isAffected` selects. The scheduler keeps a service's tasks away from other outdated workers.
 */
export function upgradeRefusal(
  change: ChangeInput,
  nodes: readonly Node[],
  isAffected: (worker: Node) => boolean,
  present?: ServiceSpecInput,
): string | undefined {
  const features = featuresOfChange(change, present);
  const newest = (some: readonly Feature[]): number => Math.max(...new Set(some.map(({ version }) => version)));
  const onManagers = newest(features);
  const onWorkers = newest(features.filter(({ name }) => findLabel('service', name)?.gate !== 'managers'));
  const outdated = nodes.filter((node) =>
    isManager(node) ? isOlderThan(node, onManagers) : isOlderThan(node, onWorkers) && isAffected(node),
  );
  if (outdated.length === 0) return undefined;
  const missing = features.filter(({ version }) => outdated.some((node) => isOlderThan(node, version)));
  return describeRefusal(change.object?.service?.spec?.name ?? 'this change', missing, outdated);
}

/** Returns the error message if a request or a stored object, of the type `typeName`, uses what the cluster's format version lacks. */
export function versionRefusal(
  typeName: string,
  message: object,
  clusterVersion: number,
  nodes: readonly Node[],
): string | undefined {
  return featureRefusal(featuresOf(typeName, message), clusterVersion, nodes);
}

/** Returns the error message if the cluster's format version lacks some of a request's features. */
export function featureRefusal(
  features: readonly Feature[],
  clusterVersion: number,
  nodes: readonly Node[],
): string | undefined {
  const allowed = Math.max(clusterVersion, lastHandGatedVersion);
  const missing = features.filter(({ version }) => version > allowed);
  if (missing.length === 0) return undefined;
  return describeRefusal('this request', missing, managersOlderThan(nodes, allowed + 1));
}

function describeRefusal(subject: string, missing: readonly Feature[], outdated: readonly Node[]): string {
  const names = new Set(missing.map(({ name }) => featureNames[name] ?? name));
  return `${subject} uses settings that an earlier Tallship would ignore (${[...names].join(', ')}); ${upgradeAdvice(outdated)}`;
}

/** Returns advice to upgrade if some managers are too old for an RPC method, or undefined if all managers have the method. */
export function methodRefusal(service: ServiceName, method: string, nodes: readonly Node[]): string | undefined {
  const outdated = managersOlderThan(nodes, markOf(service, method));
  return outdated.length === 0 ? undefined : upgradeAdvice(outdated);
}

export function managersOlderThan(nodes: readonly Node[], version: number): Node[] {
  return nodes.filter((node) => isManager(node) && isOlderThan(node, version));
}

function upgradeAdvice(outdated: readonly Node[]): string {
  const hosts = outdated.flatMap((node) => (unfinishedUpgradeOf(node) ? [] : node.description.hostname)).sort();
  if (hosts.length === 0) return 'finish the upgrade first, with `tsctl machine upgrade --finish`';
  return `upgrade ${hosts.join(', ')} first, or remove nodes that are gone`;
}

function isManager({ spec }: Node): boolean {
  return spec.role === 'MANAGER';
}
