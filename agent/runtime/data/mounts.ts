import { chownSync, existsSync, mkdirSync, readdirSync, statSync } from 'node:fs';
import { normalize } from 'node:path';
import { AppError } from '../../../proto/rpc/error.ts';
import { Descriptor, hostOwner, openFlags, openInside, runOrThrow } from '../../host/index.ts';
import type { IdMap } from '../../host/index.ts';
import type { BindMount, ContainerConfig, ImageMount, MountSpec, TmpfsMount, VolumeMount } from '../config.ts';
import { openDirectory } from '../files/container-files.ts';
import type { MountPoint } from '../container.ts';
import type { Context } from '../context.ts';
import { holdMount } from './held-mounts.ts';
import type { OciMount } from '../oci/spec.ts';
import type { ContainerEntry } from '../container-entry.ts';
import { idMapOf } from '../security/user-namespace.ts';

/** Resolves a container's mounts: creates volumes, checks bind sources, and populates empty volumes from the image. */
export async function resolveMounts(
  context: Context,
  id: string,
  config: ContainerConfig,
  { rootPath, anonymous }: { readonly rootPath: string; readonly anonymous: readonly string[] },
): Promise<MountPoint[]> {
  const points: MountPoint[] = [];
  const names = [...anonymous];
  for (const [index, mount] of (config.mounts ?? []).entries()) {
    checkTarget(mount);
    if (mount.type === 'bind') points.push(bindPoint(context, config, mount));
    else if (mount.type === 'tmpfs') points.push({ ...blankPoint(mount), source: '' });
    else if (mount.type === 'image') points.push(await imagePoint(context, mountedRoot(id, index), mount, config));
    else {
      const point = await volumePoint(context, mount, mount.source || (names.shift() ?? ''));
      points.push(point);
      await populateVolume(context, id, { ...mount, source: point.name }, rootPath, idMapOf(config));
    }
  }
  return points;
}

/** The files in /proc that may be mounted over, because programs such as lxcfs provide a per-container version of them. */
const replaceable = /^\/proc\/(cpuinfo|diskstats|loadavg|meminfo|slabinfo|stat|swaps|uptime|net\/dev)$/;

function checkTarget({ type, target, source = '' }: MountSpec & { readonly source?: string }): void {
  if (!target.startsWith('/')) {
    throw new AppError('invalid', `invalid mount config: invalid mount path: '${target}' mount path must be absolute`);
  }
  if (normalize(target) === '/') {
    throw new AppError('invalid', `invalid mount config: invalid specification: destination can't be '/'`);
  }
  // Refuse mounts inside /proc. The OCI runtime writes there during the start, so it must be the real procfs (CVE-2019-19921,
  // CVE-2025-52881).
  const mountPath = `${normalize(target)}/`;
  const isProcfs = type === 'bind' && normalize(source) === '/proc' && mountPath === '/proc/';
  if (mountPath.startsWith('/proc/') && !isProcfs && !replaceable.test(normalize(target))) {
    throw new AppError('invalid', `invalid mount config: "${target}" cannot be mounted because it is inside /proc`);
  }
}

function hostPathOf({ bindSource }: Context, { taskId }: ContainerConfig, { source }: BindMount): string {
  return bindSource?.(source, Boolean(taskId)) ?? source;
}

function bindPoint(context: Context, config: ContainerConfig, mount: BindMount): MountPoint {
  if (!mount.source.startsWith('/')) {
    throw new AppError(
      'invalid',
      `invalid mount config for type "bind": invalid mount path: '${mount.source}' mount path must be absolute`,
    );
  }
  using place = context.volumes.data.open(hostPathOf(context, config, mount), 'place');
  if (!existsSync(place.path)) {
    if (mount.createSource !== true) {
      throw new AppError(
        'invalid',
        `invalid mount config for type "bind": bind source path does not exist: ${mount.source}`,
      );
    }
    mkdirSync(place.path, { recursive: true });
  }
  return { ...blankPoint(mount), source: mount.source, propagation: mount.propagation ?? 'rprivate' };
}

/** An image is mounted as an extra root file system, which keeps its layers while the container exists. */
async function imagePoint(
  context: Context,
  root: string,
  mount: ImageMount,
  config: ContainerConfig,
): Promise<MountPoint> {
  const image = context.images.inspect(mount.source);
  const { path } = await context.images.prepareRoot(root, image.id, { idMap: idMapOf(config) });
  return { ...blankPoint(mount), name: image.id, source: path };
}

function mountedRoot(id: string, index: number): string {
  return `${id}-${index}`;
}

async function volumePoint(context: Context, mount: VolumeMount, name: string): Promise<MountPoint> {
  const volume = await context.volumes.ensure({
    name,
    anonymous: mount.source === '',
    driver: mount.driver || 'local',
    driverOptions: mount.driverOptions ?? {},
    labels: mount.labels ?? {},
  });
  return { ...blankPoint(mount), name: volume.name, driver: volume.driver, source: volume.path };
}

function blankPoint(mount: MountSpec): Omit<MountPoint, 'source'> {
  return {
    type: mount.type,
    name: '',
    destination: normalize(mount.target).replace(/(.)\/$/, '$1'),
    driver: '',
    readOnly: mount.type === 'image' || mount.readOnly === true,
    propagation: '',
  };
}

/**
 * Fills an empty volume, or its empty subpath, with the image's files at the target, preserving owners and modes. In a user
 * namespace, a directory that stays empty is given to the container's root.
 */
async function populateVolume(
  { volumes }: Context,
  id: string,
  { source: name, target, subpath = '/', noCopy = false }: VolumeMount,
  rootPath: string,
  idMap: IdMap | undefined,
): Promise<void> {
  using source = noCopy ? undefined : openDirectory(rootPath, normalize(target));
  if (source === undefined && idMap === undefined) return;
  const volume = await volumes.mount(name, id);
  try {
    // Skip a subpath that is not a directory. It may be a file, or may not exist until the container starts.
    using directory = openDirectory(volume, subpath);
    if (directory === undefined || readdirSync(directory.path).length > 0) return;
    const { path } = directory;
    if (source !== undefined) await runOrThrow('cp', ['-a', '.', path], { cwd: source.path });
    const owner = statSync(path);
    if (idMap === undefined || owner.uid !== 0 || readdirSync(path).length > 0) return;
    const { uid, gid } = hostOwner(owner, idMap);
    chownSync(path, uid, gid);
  } finally {
    await volumes.release(id);
  }
}

/** Mounts the container's volumes on the host, and returns the user's mounts for the OCI spec. */
export async function openMounts(context: Context, entry: ContainerEntry): Promise<OciMount[]> {
  const { config, mounts } = entry.container;
  return Promise.all(
    (config.mounts ?? []).map(async (mount, index) => {
      const point = mounts[index];
      if (point === undefined) throw new AppError('internal', `no mount point for ${mount.target}`);
      if (mount.type === 'tmpfs') return tmpfsMount(mount, point.destination);
      if (mount.type === 'bind') {
        using data = context.volumes.data.open(hostPathOf(context, config, mount), 'mount');
        const propagates = /shared|slave/.test(mount.propagation ?? '');
        const held = data.isHeld ? holdMount(context, entry.id, String(index), data, { propagates }) : data.path;
        return bindMount(mount, point, held);
      }
      const path = await sourceOf(context, entry.id, index, point);
      const source = mount.subpath === undefined ? path : holdSubpath(context, entry.id, index, path, mount.subpath);
      return bindMount(mount, point, source);
    }),
  );
}

async function sourceOf(context: Context, id: string, index: number, { type, name }: MountPoint): Promise<string> {
  if (type === 'volume') return await context.volumes.mount(name, id);
  return (await context.images.prepareRoot(mountedRoot(id, index), name)).path;
}

/**
 * Opens a subpath inside a volume or image, and bind-mounts the open descriptor so that the path cannot be swapped afterwards. The content
 * is untrusted, so a symlink in it must not redirect the mount to the host's files.
 */
function holdSubpath(context: Context, id: string, index: number, volume: string, subpath: string): string {
  let descriptor: number;
  try {
    descriptor = openInside(volume, subpath, openFlags.path);
  } catch (error) {
    throw new AppError('invalid', `cannot access path ${subpath} in the mount source`, error);
  }
  using source = new Descriptor(descriptor);
  return holdMount(context, id, String(index), source);
}

function bindMount(mount: BindMount | VolumeMount | ImageMount, point: MountPoint, source: string): OciMount {
  const shallow = mount.type === 'bind' && mount.nonRecursive === true;
  const stats = statSync(source, { throwIfNoEntry: false });
  if (stats === undefined) throw new AppError('notFound', `bind source path does not exist: ${source}`);
  const propagation = (mount.type === 'bind' ? mount.propagation : undefined) ?? 'rprivate';
  // Use `rro` only for a recursive bind of a directory, because crun accepts it only for directories. Always pass `ro` too, because crun
  // 0.17 ignores `rro` and would leave the mount writable.
  const readOnly = shallow || !stats.isDirectory() ? ['ro'] : ['ro', 'rro'];
  return {
    destination: point.destination,
    type: 'bind',
    source,
    options: [
      shallow ? 'bind' : 'rbind',
      ...(point.readOnly ? readOnly : []),
      // Drop the "r" from the propagation mode of a non-recursive bind, because crun would apply it to the bind itself too.
      shallow ? propagation.replace(/^r/, '') : propagation,
    ],
  };
}

function tmpfsMount(mount: TmpfsMount, destination: string): OciMount {
  const mode = mount.mode === undefined ? [] : [`mode=${mount.mode.toString(8)}`];
  const size = mount.sizeBytes === undefined || mount.sizeBytes === 0 ? [] : [`size=${mount.sizeBytes}`];
  const access = mount.readOnly === true ? ['ro'] : [];
  const options = ['noexec', 'nosuid', 'nodev'].filter((name) => !(mount.options ?? []).includes(name.slice(2)));
  return {
    destination,
    type: 'tmpfs',
    source: 'tmpfs',
    options: [...options, ...access, ...mode, ...size, ...(mount.options ?? [])],
  };
}
