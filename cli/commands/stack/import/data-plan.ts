/** Decides which data an import copies, and to which volume or path. The functions have no side effects. */
import type { Mount } from '../../../../proto/gen/tallship/v1/Mount.ts';
import type { ServiceSpec } from '../../../../proto/gen/tallship/v1/ServiceSpec.ts';
import { boundDirectoryOf } from '../../../../proto/model/data/bound-directory.ts';
import { isHostPath } from '../../../../proto/model/data/data-mounts.ts';
import type { ImportedData } from '../../../../proto/model/data/import-steps.ts';
import { isWithin } from '../../../../proto/model/images/content.ts';
import { isDisposable, isNetworkFileSystem, normalizeSource, optionsOf } from '../../../../proto/model/index.ts';
import { label } from '../../../../proto/model/labels/table.ts';
import {
  composeLabel,
  nameOf,
  type DockerContainer,
  type DockerMount,
  type DockerProject,
  type PathFacts,
} from './docker-types.ts';
import { containersOf, imageOf, keyOfService, originOf, placesOf, type Origin, type Origins } from './origins.ts';

export interface DataItem extends ImportedData {
  /** The data's path on the Docker host, without symbolic links. */
  readonly from: string;
  /** How messages name the data, such as `volume shop_data` or `directory ./uploads`. */
  readonly name: string;
  readonly services: readonly string[];
  /** Whether the project can write to the data. */
  readonly isWritten: boolean;
  /** Whether `source` is an absolute path from the Compose file, which a node may have for itself. */
  readonly isAbsolute: boolean;
}

export interface DataFacts {
  readonly docker: DockerProject;
  /** The specs as they will be deployed, in which project files have their paths on the nodes. */
  readonly specs: readonly ServiceSpec[];
  readonly origins: Origins;
  readonly paths: ReadonlyMap<string, PathFacts>;
  /** Docker's `data-root`, without symbolic links. */
  readonly dockerRoot: string;
  /** Whether containers and mounts that are not in the Compose file may stay behind. */
  readonly prune: boolean;
}

/** An absolute path on a network file system. */
export interface Share {
  readonly path: string;
  readonly isEmpty: boolean;
}

/** A bind mount's path in the Compose file, and what the Docker host has for that mount. */
interface AbsolutePath {
  readonly source: string;
  readonly origin: Origin;
  readonly facts: PathFacts;
}

export interface DataPlan {
  readonly items: readonly DataItem[];
  /** Whether the stack writes to a network file system that Docker's containers write to. */
  readonly sharesData: boolean;
  readonly shares: readonly Share[];
  readonly notes: readonly string[];
  readonly errors: readonly string[];
}

/** Directories with the host's own programs and settings. A copy would change the node's system. */
const systemPath =
  /^\/(usr$|(usr\/(local\/)?)?(s?bin|lib(32|64|exec)?)|usr\/share\/(zoneinfo|ca-certificates)|boot|(var\/)?run|etc\/(ssl\/certs|passwd|group|hosts|hostname|resolv\.conf|machine-id|os-release))(\/|$)/;

/** Paths through which a container talks to its host's kernel and system services, or learns its time zone. Nothing stores data there. */
const hostInterface =
  /^\/(etc\/(localtime|timezone|machine-id)$|(proc|sys|dev(?!\/shm(\/|$))|(usr\/)?lib\/modules|(var\/)?run\/(dbus|udev|systemd))(\/|$))/;

/** What Docker itself keeps in its `data-root`, apart from the volumes. Users keep their own directories there too. */
const dockerEntry =
  /^\/(builder|buildkit|containerd|containers|engine-id|image|network|plugins|rootfs|runtimes|swarm|tmp|trust|aufs|btrfs|devicemapper|fuse-overlayfs|overlay2|vfs|zfs)(\/|$)/;

/** Plans every mount. One that a container can write to is copied, shared or refused, unless the user has named it as dispensable. */
export function planData(facts: DataFacts): DataPlan {
  return new DataPlanner(facts).plan();
}

class DataPlanner {
  readonly #facts: DataFacts;
  readonly #found: DataItem[] = [];
  readonly #notes = new Set<string>();
  readonly #errors = new Set<string>();
  readonly #shares = new Map<string, Share>();
  #sharesData = false;

  constructor(facts: DataFacts) {
    this.#facts = facts;
  }

  plan(): DataPlan {
    const { docker, specs, origins } = this.#facts;
    for (const spec of specs) {
      for (const mount of spec.task.container.mounts) {
        const origin = origins.get(spec.name)?.get(normalizeSource(mount.target));
        if (origin !== undefined) this.#addMount(spec, mount, origin);
      }
      for (const [index, container] of containersOf(docker, spec).entries()) this.#addRest(spec, container, index + 1);
    }
    const items = this.#merged();
    this.#checkContainers(items);
    this.#checkOthers(items);
    return {
      items,
      shares: [...this.#shares.values()],
      sharesData: this.#sharesData,
      notes: [...this.#notes],
      errors: [...this.#errors],
    };
  }

  #addMount(spec: ServiceSpec, mount: Mount, origin: Origin): void {
    const { type, project, volumeOptions, volumeLabels } = mount;
    const bound = boundDirectoryOf({ options: volumeOptions });
    const source = normalizeSource(bound ?? mount.source);
    const facts = this.#facts.paths.get(origin.path);
    const kind = type === 'VOLUME' && bound === undefined ? 'volume' : facts?.type === 'file' ? 'file' : 'directory';
    const name = `${kind} ${project?.key.replace(/^[^/]*(\/(?=\.\.))?/, (_, up) => (up ? '' : '.')) ?? source}`;
    const isAbsolute = kind !== 'volume' && project === undefined;
    const exists = facts !== undefined && facts.type !== 'missing';
    // A project path is copied in any case, because it may hold files that the service needs to start.
    if (this.#isDisposable(spec, mount) && !(project && exists)) {
      const result = isAbsolute ? `is not copied; ${keyOfService(spec)} gets its node's own` : 'starts empty';
      return void this.#notes.add(`${name} is disposable, and ${result}`);
    }
    if (!this.#isPlainVolume(name, kind === 'volume' ? mount : { ...mount, volumeOptions: {} }, origin)) return;
    if (!exists) {
      const fact = `${keyOfService(spec)} writes to ${origin.path}, which the Docker host does not show`;
      return origin.isWritable ? this.#refuse(fact, mount.target, ['put that path back']) : undefined;
    }
    // Each deploy sends the project files that are no data. `compareFiles` has checked that the Docker host has nothing more.
    if (project?.dataRoot === '') return;
    if (isAbsolute && !this.#isOwnPath(spec, mount, { source, origin, facts })) return;
    if (facts.type === 'special') return;
    if (isNetworkFileSystem(facts.fileSystem))
      this.#notes.add(`${name} is copied from a network file system to the node's disk`);
    if (source.includes('{{'))
      this.#errors.add(`${name} has a template in its name; import the project with the name that Docker uses`);
    this.#found.push({
      source,
      from: facts.realPath,
      name,
      isFile: facts.type === 'file',
      labels: volumeLabels,
      services: [spec.name],
      isWritten: !mount.readOnly || origin.isWritable === true,
      isAbsolute,
    });
  }

  #isDisposable(spec: ServiceSpec, mount: Pick<Mount, 'source' | 'target' | 'volumeLabels'>): boolean {
    const { disposable, disposableMounts } = optionsOf({ spec });
    const isNamed = [mount.source, mount.target].some((path) => disposableMounts.includes(normalizeSource(path)));
    return disposable || isNamed || isDisposable(mount.volumeLabels);
  }

  /** Refuses a writable mount that cannot be copied. */
  #refuse(fact: string, target: string, remedies: readonly string[]): void {
    const giveUp = `to leave its files behind, add ${target} to the service's label ${label.disposableMounts.key}`;
    this.#errors.add([fact, ...remedies, giveUp].join('; '));
  }

  /** Whether the volume is an ordinary directory on both sides. */
  #isPlainVolume(name: string, mount: Pick<Mount, 'volumeOptions' | 'readOnly'>, { volume }: Origin): boolean {
    const { volumeOptions, readOnly } = mount;
    const options = volume?.Options ?? {};
    const isPlain = Object.keys(options).length === 0 || boundDirectoryOf({ options }) !== undefined;
    if (isPlain && (volume?.Driver ?? 'local') === 'local' && Object.keys(volumeOptions).length === 0) return true;
    if (options['type'] === 'tmpfs') return false;
    if (isNetworkFileSystem(options['type'] ?? '') && volumeOptions['device'] === options['device']) {
      this.#sharesData ||= !readOnly;
      this.#notes.add(`${name} is not copied: the nodes mount ${options['device']}, so its server must allow them`);
    } else {
      const advice =
        'for a network share, give it the same driver_opts as in Docker; otherwise move its data to a plain volume or a directory first';
      this.#errors.add(`${name} has a driver or driver options, so it cannot be copied; ${advice}`);
    }
    return false;
  }

  /** Whether an absolute path holds files of the project, on a disk of the Docker host. */
  #isOwnPath(spec: ServiceSpec, { readOnly, target }: Mount, { source, origin, facts }: AbsolutePath): boolean {
    const { type, fileSystem, realPath, isEmpty } = facts;
    const key = keyOfService(spec);
    if (isNetworkFileSystem(fileSystem)) {
      this.#sharesData ||= !readOnly;
      this.#shares.set(source, { path: source, isEmpty });
      this.#notes.add(`${source} is on a network file system, and is not copied; it must be mounted on the nodes`);
      return false;
    }
    const isUnchanged = source === normalizeSource(origin.path);
    const isInterface = type === 'special' || (isUnchanged && hostInterface.test(source));
    const obstacle = this.#obstacleTo(source, realPath);
    if (!isInterface && obstacle === undefined) return true;
    // With `:ro`, the user says that the service only reads the host's own files.
    const isRead = readOnly && (isUnchanged || !origin.isWritable);
    if (!isInterface && !isRead)
      this.#refuse(`${key} can write to ${origin.path}, which cannot be copied: ${obstacle}`, target, [
        'to take its files along, mount them as a volume or from a directory of their own',
        `if ${key} only reads them, add :ro`,
      ]);
    else if (!/^\/etc\/(localtime|timezone)$/.test(source))
      this.#notes.add(`${source} belongs to the host, and is not copied; ${key} gets its node's own`);
    return false;
  }

  /** Why the Docker host's `from` cannot be copied to a node's `source`. */
  #obstacleTo(source: string, from: string): string | undefined {
    const { dockerRoot } = this.#facts;
    if (isHostPath(source) || systemPath.test(source)) return `${source} belongs to the node's operating system`;
    if (from === '/' || isWithin(dockerRoot, from)) return `it contains Docker's data-root, ${dockerRoot}`;
    const isDockers = isWithin(from, dockerRoot) && dockerEntry.test(from.slice(dockerRoot.length));
    return isDockers ? 'it is one of the directories in which Docker keeps its own state' : undefined;
  }

  /** Handles the mounts of a container that have no volume name or path in the Compose file. */
  #addRest(spec: ServiceSpec, container: DockerContainer, slot: number): void {
    const { docker, origins, paths } = this.#facts;
    const { mounts, secrets, configs } = spec.task.container;
    const declared = Object.keys(imageOf(docker, container)?.Config?.Volumes ?? {}).map(normalizeSource);
    const files = [...secrets, ...configs].flatMap(({ target }) => placesOf(target));
    for (const mounted of container.Mounts) {
      const target = normalizeSource(mounted.Destination);
      const origin = originOf(docker, mounted);
      if (origin === undefined || origins.get(spec.name)?.get(target)?.path === origin.path) continue;
      if ((files.includes(target) && !mounted.RW) || this.#isInherited(spec, mounted.Source)) continue;
      const mount = mounts.find((one) => normalizeSource(one.target) === target);
      const isAnonymous = mount === undefined ? declared.includes(target) : mount.type === 'VOLUME' && !mount.source;
      const source = origin.volume?.Name ?? origin.path;
      const name = `anonymous volume at ${target} of ${nameOf(container)}`;
      const volumeLabels = mount?.volumeLabels ?? {};
      if (!isAnonymous || !/^[0-9a-f]{64}$/.test(source))
        this.#leaveBehind(`container ${nameOf(container)} has ${source} at ${target}, which the Compose file lacks`);
      else if (this.#isDisposable(spec, { source, target, volumeLabels }))
        this.#notes.add(`the ${name} is disposable, and starts empty`);
      else if (this.#isPlainVolume(`the ${name}`, { volumeOptions: {}, readOnly: false }, origin)) {
        const [from, anonymous] = [
          paths.get(origin.path)?.realPath ?? origin.path,
          { service: spec.name, slot, target },
        ];
        if (container.State.StartedAt.startsWith('0001-'))
          this.#notes.add(
            `the ${name} is new, because that container has never run; the data of an earlier container is not copied`,
          );
        const traits = { isFile: false, isWritten: true, isAbsolute: false };
        this.#found.push({ source, from, name, anonymous, labels: volumeLabels, services: [spec.name], ...traits });
      }
    }
  }

  /** Whether the service gets a mount from another service, through `volumes_from`. */
  #isInherited({ task }: ServiceSpec, path: string): boolean {
    const { docker, specs } = this.#facts;
    const names = task.container.volumesFrom.map((entry) => entry.replace(/:r[ow]$/, ''));
    const givers = specs.filter(({ name }) => names.includes(name)).flatMap((one) => containersOf(docker, one));
    return givers.some(({ Mounts }) => Mounts.some(({ Source }) => Source === path));
  }

  #pathOf(mounted: DockerMount): string {
    const { docker, paths } = this.#facts;
    return paths.get(originOf(docker, mounted)?.path ?? '')?.realPath ?? '';
  }

  #leaveBehind(fact: string): void {
    const advice = 'pass the same files and profiles as to Docker Compose, or leave it behind with --prune';
    if (this.#facts.prune) this.#notes.add(`${fact}; it stays behind`);
    else this.#errors.add(`${fact}; ${advice}`);
  }

  /** One item for each volume and outermost directory. Mounts must share data in the cluster exactly if they share it under Docker. */
  #merged(): DataItem[] {
    const items: DataItem[] = [];
    for (const item of this.#found.toSorted((a, b) => a.source.length - b.source.length)) {
      const index = items.findIndex(({ source }) => isWithin(item.source, source));
      const outer = items[index];
      if (outer === undefined) {
        const twin = items.find(({ from }) => isWithin(from, item.from) || isWithin(item.from, from));
        if (twin !== undefined && (twin.isWritten || item.isWritten))
          this.#errors.add(
            `${twin.name} and ${item.name} share files under Docker, but would be separate copies; name them in the same way in the Compose file`,
          );
        items.push(item);
        continue;
      }
      if (item.from !== outer.from + item.source.slice(outer.source.length))
        this.#errors.add(
          `${outer.name} would have to hold both ${outer.from} and ${item.from}; mount them as under Docker, without symbolic links`,
        );
      const services = [...new Set([...outer.services, ...item.services])];
      items[index] = { ...outer, services, isWritten: outer.isWritten || item.isWritten };
    }
    return items.toSorted((a, b) => b.name.charCodeAt(0) - a.name.charCodeAt(0) || a.name.localeCompare(b.name));
  }

  /** Reports the project's containers and volumes that the Compose file does not cover. */
  #checkContainers(items: readonly DataItem[]): void {
    const { docker, specs, origins } = this.#facts;
    const covered = new Set(specs.flatMap((spec) => containersOf(docker, spec)));
    for (const container of docker.containers.filter((one) => !covered.has(one))) {
      const fact = `container ${nameOf(container)} is of the service ${composeLabel(container, 'service')}, which is not deployed`;
      const hasOwnData = container.Mounts.some(
        (one) => one.RW && !items.some(({ from }) => isWithin(this.#pathOf(one), from)),
      );
      if (container.State.Running || hasOwnData) this.#leaveBehind(fact);
      else this.#notes.add(`the stopped ${fact}; it stays behind`);
    }
    const used = [...origins.values()].flatMap((byTarget) => [...byTarget.values()].map(({ volume }) => volume));
    const [project] = docker.containers.map((one) => composeLabel(one, 'project'));
    for (const volume of docker.volumes.filter((one) => !used.includes(one)))
      if (volume.Labels?.['com.docker.compose.project'] === project)
        this.#notes.add(`volume ${volume.Name} is not copied, because no deployed service mounts it`);
  }

  /** Reports the running containers outside the project that use its data. They would carry on with the outdated copy. */
  #checkOthers(items: readonly DataItem[]): void {
    const { docker } = this.#facts;
    for (const container of docker.others.filter(({ State }) => State.Running)) {
      for (const mounted of container.Mounts) {
        const path = this.#pathOf(mounted);
        const item = items.find(({ from }) => isWithin(path, from) || isWithin(from, path));
        const fact = `container ${nameOf(container)} is not one of the project's services, but also mounts ${item?.name}`;
        if (item?.isWritten && mounted.RW && !item.isAbsolute && isWithin(path, item.from))
          this.#errors.add(`${fact}; stop that container first`);
        else if (item !== undefined) this.#notes.add(`${fact}; it keeps using ${item.from} on the Docker host`);
      }
    }
  }
}
