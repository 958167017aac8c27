/** Decides which volumes, host paths and project files the services of a deployer credential may mount. */
import type { Mount } from '../../../proto/gen/tallship/v1/Mount.ts';
import type { ServiceSpec } from '../../../proto/gen/tallship/v1/ServiceSpec.ts';
import { definesHostVolume } from '../../../proto/model/rights/allowed-fields.ts';
import { isWithin, managedPathOf } from '../../../proto/model/images/content.ts';
import { normalizeSource, type Node } from '../../../proto/model/index.ts';
import { expandText } from '../../../proto/model/services/placeholders.ts';
import { hasStack, isGranted } from '../../../proto/model/rights/rights.ts';
import { stackOf } from '../../../proto/model/stacks/stack.ts';
import { isStackName } from '../../../proto/model/rights/validate-scope.ts';
import { projectsDirectories, storageOf } from '../../store/index.ts';
import { stacksOfVolume } from '../../volumes/index.ts';
import { imageRefusals } from './image-refusals.ts';
import { labelRefusals } from './label-refusals.ts';
import { isOwnName } from './name-refusals.ts';
import { unlessGranted, type Author, type Refusal } from './refusal.ts';

type MountingService = Pick<ServiceSpec, 'name' | 'labels'>;

export function mountRefusals(author: Author, service: MountingService, mount: Mount): Refusal[] {
  const source = expandSource(mount.source, service);
  if (mount.type !== 'BIND' && mount.project !== undefined)
    return [{ problem: `volumes: only a bind can have project files, and ${mount.target} is none` }];
  switch (mount.type) {
    case 'TMPFS':
      return [];
    case 'IMAGE':
      return source === mount.source
        ? imageRefusals(author, source, 'volumes')
        : [{ problem: `volumes: the image at ${mount.target} cannot be a template` }];
    case 'BIND':
      return bindRefusals(author, { ...mount, source });
    case 'VOLUME':
      return [
        ...labelRefusals(author, 'volumes.labels', mount.volumeLabels),
        ...(mount.source === '' ? [] : volumeRefusals(author, service, mount)),
      ];
  }
}

/**
 * Expands the templates in a mount source, with `*` for the values that differ between tasks. None of those values contains a slash. If
 * `node` is given, the result is for slot 1 on that node.
 */
function expandSource(source: string, { name, labels }: MountingService, node?: Node): string {
  const hostname = node?.description.hostname ?? '*';
  return expandText(source, {
    Service: { ID: '*', Name: name, Labels: labels },
    Node: { ID: node?.id ?? '*', Hostname: hostname, Platform: { OS: 'linux', Architecture: '*' } },
    Task: { ID: '*', Name: `${name}.*`, Slot: node ? '1' : '*' },
  });
}

function bindRefusals(author: Author, { source, project }: Mount): Refusal[] {
  if (project === undefined) return pathRefusals(author, source);
  const { key, dataRoot, nodeId } = project;
  const [stack = ''] = key.split('/', 1);
  // Refuse templates in the key, because the agent derives a path from the key and then expands the templates in that path.
  if (!isStackName(stack) || !hasStack(author.scope, stack) || key.includes('{{'))
    return [{ problem: `volumes: the project files ${key} are not part of the stack` }];
  const directories = projectsDirectories(author.view).map((directory) => managedPathOf(directory, stack));
  const isManaged = (path: string): boolean =>
    nodeId === '' && !path.includes('{{') && directories.some((one) => isWithin(normalizeSource(path), one));
  return [source, dataRoot].flatMap((path) => (path === '' || isManaged(path) ? [] : pathRefusals(author, path)));
}

function pathRefusals({ scope }: Author, written: string): Refusal[] {
  const path = normalizeSource(written);
  const granted = scope.grants.flatMap((grant) => /^bind:(.+)/s.exec(grant)?.[1] ?? []);
  if (granted.some((one) => one === '/' || (isWithin(path, one) && !path.includes('{{')))) return [];
  const fixed = path.replace(/\/[^/]*\*.*/s, '') || '/';
  return [{ problem: `volumes: ${path} is a path of the host`, grant: `bind:${fixed}` }];
}

function volumeRefusals(author: Author, service: MountingService, mount: Mount): Refusal[] {
  const { view, scope, stack } = author;
  const { volumeLabels } = mount;
  const source = expandSource(mount.source, service);
  const patternOn = (node: Node): string => expandSource(mount.source, service, node);
  const isDeclared = stackOf({ labels: volumeLabels }) !== undefined;
  const problem = `volumes: volume ${source} is not part of the stack`;
  if (source.includes('*')) return isDeclared && ownsMatches(author, source, patternOn) ? [] : [{ problem }];
  // A mount of another stack's volume must have no stack label or Tallship label, because such labels would make this stack the volume's
  // owner, or change the volume's replication and backups.
  const hasLabels = isDeclared || Object.keys(volumeLabels).some(isTallships);
  const advice = 'remove its `name:` line, or, to share an existing volume, declare it as external, without labels';
  const foreign = hasLabels ? `${problem}; ${advice}` : problem;
  const owners = stacksOfVolume(view, source);
  if (owners.length === 0) {
    if (!isOwnName(author, source)) return unlessGranted(scope, 'volume', source, foreign);
    // A new volume needs the stack label, because it would otherwise belong to no stack once it exists.
    const unlabelled = `volumes: volume ${source} is external, or lacks the label of stack ${stack}`;
    return isDeclared ? [] : unlessGranted(scope, 'volume', source, unlabelled);
  }
  if (owners.every((owner) => hasStack(scope, owner))) return hostVolumeRefusals(author, source);
  if (hasLabels && isGranted(scope, 'volume', source)) return [{ problem: foreign }];
  return unlessGranted(scope, 'volume', source, foreign);
}

function isTallships(key: string): boolean {
  return key.startsWith('tallship.');
}

/**
 * Refuses a volume that another mount defines with driver options that reach the host. A volume keeps the options that it was created with,
 * whoever mounts it later.
 */
function hostVolumeRefusals({ view, scope }: Author, source: string): Refusal[] {
  const mounts = view.lookup('SERVICE', 'mounts', source).flatMap(({ spec }) => spec.task.container.mounts);
  if (isGranted(scope, 'key', 'volumes.driver_opts')) return [];
  if (!mounts.some((mount) => mount.source === source && definesHostVolume(mount))) return [];
  return unlessGranted(scope, 'volume', source, `volumes: volume ${source} has driver options that reach the host`);
}

/** Whether every volume that a templated source can expand to belongs to the credential's stacks or has no owner. */
function ownsMatches(author: Author, pattern: string, patternOn: (node: Node) => string): boolean {
  const { view, scope } = author;
  const [prefix = ''] = pattern.split('*', 1);
  const suffix = pattern.slice(pattern.lastIndexOf('*') + 1);
  // Also search the nodes' inventories, because a volume that no service has used has no record in the store.
  const unrecorded = view.list('NODE').flatMap((node) => {
    const shape = withoutNumbers(patternOn(node));
    return storageOf(view, node).entries.flatMap(({ source }) => (withoutNumbers(source) === shape ? source : []));
  });
  return (
    isOwnName(author, prefix) &&
    [...new Set([...view.withIdPrefix('VOLUME', prefix).map(({ id }) => id), ...unrecorded])]
      .filter((source) => source.startsWith(prefix) && source.endsWith(suffix))
      .every((source) => stacksOfVolume(view, source).every((owner) => hasStack(scope, owner)))
  );
}

/** Replaces each number with 0, so that the volumes of all slots of one template compare as equal. */
function withoutNumbers(name: string): string {
  return name.replaceAll(/\d+/g, '0');
}
