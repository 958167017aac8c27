import type { ContainerSpec } from '../gen/tallship/v1/ContainerSpec.ts';
import type { Mount } from '../gen/tallship/v1/Mount.ts';
import { isDockerSocket } from './docker-socket.ts';
import type { Task } from './objects.ts';

/** On a volume: `true`. On a service: `true`, or a comma-separated list of mount sources or targets. */
export const disposableLabel = 'tallship.disposable';

/** A mount that may hold data local to one node. Only the node can tell for sure: see `StorageState`. */
export interface DataMount {
  /** A volume name or a normalized host path. Node placeholders are left in: see `sourceOnNode`. */
  readonly source: string;
  /** The source is named after the slot, so replicas do not share it. */
  readonly perSlot: boolean;
  readonly mount: Mount;
}

type MountOwner = Pick<Task, 'serviceId' | 'serviceName' | 'labels' | 'slot' | 'spec'>;

const networkFileSystem =
  /^(nfs4?|cifs|smb3|smbfs|afs|lustre|beegfs|gpfs|gfs2|ocfs2|davfs|(fuse\.)?(ceph|ceph-fuse|glusterfs|sshfs|s3fs|rclone|juicefs|gcsfuse|seaweedfs|moosefs|mfs))$/;

/** Paths that describe or control the host itself, and that Compose files often mount without `:ro`. */
const hostPath =
  /^\/((var\/)?run|tmp|etc|etc\/(localtime|timezone)|var\/log)?$|^\/(proc|sys|dev|(usr\/)?lib\/modules|(var\/)?run\/(dbus|udev|systemd|tallship))(\/|$)|\.sock(et)?$/;

const placeholder = /\{\{-?\s*(.*?)\s*-?\}\}/gs;

export function isNetworkFileSystem(type: string): boolean {
  return networkFileSystem.test(type);
}

export function isBindSource(source: string): boolean {
  return source.startsWith('/');
}

export function isDisposable(labels: Readonly<Record<string, string>>): boolean {
  return labels[disposableLabel] === 'true';
}

/** The mounts that tie a task to a node, one per source. */
export function dataMountsOf(owner: MountOwner): DataMount[] {
  const { mounts } = owner.spec.container;
  if (mounts.length === 0 || isDisposable(owner.labels)) return [];
  const disposable = owner.labels[disposableLabel]?.split(',').map((item) => normalizeSource(item.trim())) ?? [];
  const found = new Map<string, DataMount>();
  for (const mount of mounts) {
    const template = dataSourceOf(mount);
    const source = normalizeSource(expand(template, owner));
    // A source that is named after the task is never used again.
    if (source === '' || source.includes('{{.Task.') || (isBindSource(source) && hostPath.test(source))) continue;
    if (disposable.includes(source) || disposable.includes(normalizeSource(mount.target))) continue;
    // Of several mounts below one project directory, the directory's own mount describes it.
    if (found.has(source) && template !== mount.source) continue;
    found.set(source, { source, perSlot: template.includes('.Task.Slot'), mount });
  }
  return [...found.values()];
}

/** Host paths that a task only reads. They pin nothing, but not every node may have them. */
export function readOnlyPathsOf(owner: MountOwner): string[] {
  return owner.spec.container.mounts
    .filter(({ type, readOnly, project }) => type === 'BIND' && readOnly && project === undefined)
    .map(({ source }) => normalizeSource(expand(source, owner)))
    .filter((path) => isBindSource(path) && !path.includes('{{.Task.') && !isDockerSocket(path));
}

/** A project file that is deployed as content, although a container may write to it. */
export function isWritableProjectFile({ readOnly, project }: Mount): boolean {
  return !readOnly && project !== undefined && project.key !== '' && project.dataRoot === '';
}

function dataSourceOf(mount: Mount): string {
  if (mount.type === 'BIND') return mount.project?.dataRoot ?? (mount.readOnly ? '' : mount.source);
  if (mount.type !== 'VOLUME' || isDisposable(mount.volumeLabels)) return '';
  const { type = '' } = mount.volumeOptions;
  const isLocal = ['', 'local'].includes(mount.volumeDriver) && type !== 'tmpfs' && !isNetworkFileSystem(type);
  return isLocal ? mount.source : '';
}

/** Fills in the placeholders that are known before the task has a node. */
function expand(template: string, { serviceId, serviceName, labels, slot }: MountOwner): string {
  return template.replace(placeholder, (_, name: string) => {
    if (name === '.Service.ID') return serviceId;
    if (name === '.Service.Name') return serviceName;
    if (name === '.Task.Slot') return slot === 0 ? '{{.Node.ID}}' : String(slot);
    const label = /^index \.Service\.Labels "([^"]*)"$/.exec(name)?.[1];
    return label === undefined ? `{{${name}}}` : (labels[label] ?? '');
  });
}

export function sourceOnNode(source: string, node: { readonly nodeId: string; readonly hostname: string }): string {
  return source.replaceAll('{{.Node.ID}}', node.nodeId).replaceAll('{{.Node.Hostname}}', node.hostname);
}

/** Gives all spellings of a host path one form. Volume names are unchanged. */
export function normalizeSource(source: string): string {
  if (!isBindSource(source)) return source;
  const parts: string[] = [];
  for (const part of source.split('/')) {
    if (part === '..') parts.pop();
    else if (part !== '' && part !== '.') parts.push(part);
  }
  return `/${parts.join('/')}`;
}

/** The directories that contain a source, nearest first, without the root. */
export function ancestorsOf(source: string): string[] {
  const end = source.lastIndexOf('/');
  return end <= 0 ? [] : [source.slice(0, end), ...ancestorsOf(source.slice(0, end))];
}

/** `volume shop_db` or `directory /srv/db`. */
export function describeSource(source: string): string {
  return `${isBindSource(source) ? 'directory' : 'volume'} ${source}`;
}

/** The services whose namespaces or volumes a container joins. Each needs a task on the container's node. */
export function joinedServicesOf({ networkMode, pidMode, ipcMode, volumesFrom }: ContainerSpec): string[] {
  const namespaces = [networkMode, pidMode, ipcMode].flatMap((mode) => /^service:(.+)/.exec(mode)?.[1] ?? []);
  return [...new Set([...namespaces, ...volumesFrom.map((entry) => entry.replace(/:r[ow]$/, ''))])];
}
