/**
 * Turns a stack into a copy under another name that can reach none of the original's data, ports or networks.
 * `backup restore --as` deploys it as it is, and preview-specs.ts makes a preview of it.
 */
import { command } from '../../base/text/command-line.ts';
import type { DataSpec } from '../../gen/tallship/v1/DataSpec.ts';
import type { Mount } from '../../gen/tallship/v1/Mount.ts';
import type { NetworkSpec } from '../../gen/tallship/v1/NetworkSpec.ts';
import type { ServiceDependency } from '../../gen/tallship/v1/ServiceDependency.ts';
import type { ServiceSpec } from '../../gen/tallship/v1/ServiceSpec.ts';
import type { BackupSource } from '../backups/backups.ts';
import { interfaceNameOf, interfaceNameOption } from '../network/interface-name.ts';
import { layoutOption } from '../network/layout.ts';
import { isWithin, managedPathOf } from '../images/content.ts';
import { isDockerSocket } from '../containers/docker-socket.ts';
import { withoutAutoscaleLabel } from '../services/autoscale.ts';
import { domainLabel, withoutDomainLabels } from '../routes/domain-labels.ts';
import { isBindSource, isHostPath, normalizeSource, optionsOf } from '../index.ts';
import { pickLabels } from '../labels/check.ts';
import { withoutSettings, type Labels } from '../data/replication-options.ts';
import { dataLocationOf, type DataRecord } from '../data/project-data.ts';
import { ownPathOf, placeRoots, type DirectoryOptions } from './copy-directories.ts';
import { stackLabel, stackOf } from './stack.ts';

/** The objects of a stack. Their specs refer to other objects by name, and not by ID. */
export interface Objects {
  readonly services: readonly ServiceSpec[];
  readonly networks: readonly NetworkSpec[];
  readonly secrets: readonly DataSpec[];
  readonly configs: readonly DataSpec[];
  readonly stoppedServices: readonly string[];
  readonly dependencies: readonly ServiceDependency[];
}

export interface CopyOptions extends DirectoryOptions {
  /** The original's records of project data, which also cover data that no service mounts. */
  readonly records?: readonly DataRecord[];
  /** Replaces the default of `StackCopy.nameOf`. */
  readonly nameOf?: (name: string) => string;
  /**
   * Returns the copy's mount for a host path inside `root`, a directory that the original writes to. By default, `placeRoots` decides.
   * A caller that sets this option must also place the project's files.
   */
  readonly placeDirectory?: (mount: Mount, root: string) => Mount;
}

/**
 * Matches the routing labels of Traefik and Caddy. The copy drops them, because a reverse proxy would otherwise send the original's
 * requests to the copy.
 */
export const routingLabel: RegExp = /^(traefik\.|caddy(_\d+)?(\.|$))/;

/**
 * Describes a plain copy of backed-up data under the name `source`. The replication settings and driver options are dropped, because they
 * belong to the original, as does any device or directory that the options name.
 */
export function asPlainCopy(data: BackupSource, source: string): BackupSource {
  const isKept = (key: string): boolean => key !== stackLabel && !key.startsWith('com.docker.volume.');
  return { ...data, source, options: {}, isAnonymous: false, labels: pickLabels(withoutSettings(data.labels), isKept) };
}

export class StackCopy {
  /** Warnings about what the original has and the copy lacks. */
  readonly warnings: string[] = [];
  readonly #stack: string;
  readonly #name: string;
  readonly #options: CopyOptions;
  #directories: readonly string[];
  /** The copy's project keys, by the paths of the original's data. */
  readonly #keys = new Map<string, string>();
  #places: ReadonlyMap<string, string> | undefined;

  /** `directories` are host paths that hold the original's data, besides those that its specs write to. */
  constructor(options: CopyOptions, directories: readonly string[]) {
    this.#stack = options.stack;
    this.#name = options.name;
    this.#options = options;
    this.#directories = directories;
    for (const { source, projectKey } of options.records ?? []) this.#keys.set(source, this.keyOf(projectKey));
  }

  /** The outermost host paths that the original writes to. They are complete after `objectsOf`. */
  get roots(): string[] {
    return [...new Set(this.#directories.map((path) => this.#rootOf(path)))];
  }

  /**
   * The name of an object in the copy. In the copy `trial` of `shop`, `shop_db` becomes `trial_db`, and any other `db` becomes `trial-db`.
   */
  nameOf(name: string): string {
    if (this.#options.nameOf !== undefined) return this.#options.nameOf(name);
    const prefix = `${this.#stack}_`;
    return name.startsWith(prefix) ? `${this.#name}_${name.slice(prefix.length)}` : `${this.#name}-${name}`;
  }

  /** The volume or directory that holds the copy's version of `data`. `digest` computes the new name of an anonymous volume. */
  dataOf(data: BackupSource, digest: (text: string) => string): BackupSource {
    const { source, isAnonymous } = data;
    if (isAnonymous) return { ...data, source: digest(`${this.#name}/${source}`) };
    const copy = asPlainCopy(data, isBindSource(source) ? this.#pathOf(source) : this.nameOf(source));
    return { ...copy, labels: { ...copy.labels, [stackLabel]: this.#name } };
  }

  keyOf(projectKey: string): string {
    return projectKey === '' ? '' : projectKey.replace(/^[^/]*/, () => this.#name);
  }

  objectsOf(objects: Objects): Objects {
    const mounts = objects.services.flatMap(({ task }) => task.container.mounts);
    const written = mounts
      .filter((mount) => isWrittenBind(mount) && !this.#isLeftToCaller(mount))
      .map(({ source, project }) => project?.dataRoot || source);
    this.#directories = [...this.#directories, ...written.filter(isData).map(normalizeSource)];
    this.#places = undefined;
    for (const mount of mounts) {
      const root = this.#projectRootOf(mount, normalizeSource(mount.source));
      const key = dataLocationOf(mount)?.rootKey ?? mount.project?.key;
      if (root !== undefined && key) this.#keys.set(root, this.keyOf(key));
    }
    const isOwn = (spec: { readonly labels: Labels }): boolean => stackOf(spec) === this.#stack;
    const [secrets, configs] = [objects.secrets, objects.configs].map(
      (all) => new Map(all.map((spec) => [spec.name, isOwn(spec) ? this.#own(spec) : spec])),
    );
    const files = { secrets: secrets ?? new Map(), configs: configs ?? new Map() };
    const networks = objects.networks.filter(({ driver }) => driver !== 'none');
    const scheduled = objects.services.filter((spec) => optionsOf(spec).schedule !== undefined).map(({ name }) => name);
    if (scheduled.length > 0) {
      const names = scheduled.map((name) => this.nameOf(name)).join(', ');
      const start = command('stack', 'start', '-p', this.#name);
      this.warnings.push(`the copy's scheduled jobs are created stopped: ${names}; to start them, run ${start}`);
    }
    return {
      services: objects.services.map((spec) => this.#service(spec, files, networks)),
      networks: networks.map((spec) => this.#network(spec)),
      secrets: [...files.secrets.values()],
      configs: [...files.configs.values()],
      stoppedServices: [...objects.stoppedServices, ...scheduled].map((name) => this.nameOf(name)),
      dependencies: objects.dependencies.map(({ service, on, restart }) => ({
        restart,
        service: this.nameOf(service),
        on: { ...on, name: this.nameOf(on.name) },
      })),
    };
  }

  #isLeftToCaller({ project }: Mount): boolean {
    return project !== undefined && this.#options.placeDirectory !== undefined;
  }

  #rootOf(path: string): string {
    const [root = path] = this.#directories
      .filter((one) => isWithin(path, one))
      .toSorted((a, b) => a.length - b.length);
    return root;
  }

  /** The directory or file that holds the data of a project mount at `path`. Undefined if the mount has no data. */
  #projectRootOf({ project, readOnly }: Mount, path: string): string | undefined {
    if (project === undefined) return undefined;
    const isWrittenFile = (one: string): boolean => one === path || one.endsWith(managedPathOf('', project.key));
    return project.dataRoot || (readOnly ? undefined : this.#directories.find(isWrittenFile));
  }

  /** Maps a host path of the original to that of the copy, which lies in none of the original's directories. */
  #pathOf(path: string): string {
    const root = this.#rootOf(path);
    if (!this.#places?.has(root))
      this.#places = placeRoots([...new Set([...this.roots, root])], this.#keys, this.#options);
    return `${this.#places.get(root)}${path.slice(root.length)}`;
  }

  #labels(labels: Labels): Record<string, string> {
    const kept = pickLabels(withoutAutoscaleLabel(withoutDomainLabels(labels)), (key) => !routingLabel.test(key));
    return stackLabel in labels ? { ...kept, [stackLabel]: this.#name } : kept;
  }

  #own<Spec extends { readonly name: string; readonly labels: Labels }>(spec: Spec): Spec {
    return { ...spec, name: this.nameOf(spec.name), labels: this.#labels({ ...spec.labels, [stackLabel]: '' }) };
  }

  #network({ name, internal, attachable, ipv6, driver, driverOptions }: NetworkSpec): NetworkSpec {
    const options = pickLabels(
      driverOptions,
      (key) => driver === 'overlay' && ['encrypted', layoutOption].includes(key),
    );
    const spec = { name, labels: {}, driver: 'overlay', driverOptions: options, internal, attachable, ipv6 };
    return this.#own({ ...spec, subnets: [] });
  }

  #service(
    spec: ServiceSpec,
    files: Readonly<Record<'secrets' | 'configs', ReadonlyMap<string, { readonly name: string }>>>,
    networks: readonly NetworkSpec[],
  ): ServiceSpec {
    const { task } = spec;
    const { container } = task;
    const name = this.nameOf(spec.name);
    const lacks = (what: string): void => void this.warnings.push(`service ${name} does not get ${what}`);
    if (spec.ports.length > 0) lacks('its published ports');
    if (domainLabel in spec.labels) lacks('its domains');
    if (container.devices.length > 0) lacks(`the devices ${container.devices.join(', ')}`);
    if (Object.keys({ ...spec.labels, ...container.labels }).some((key) => routingLabel.test(key)))
      lacks('its labels for Traefik or Caddy');
    const joined = (mode: string): string =>
      mode === 'host' ? '' : mode.replace(/^service:(.*)/, (_, other: string) => `service:${this.nameOf(other)}`);
    const renamed = (kind: 'secrets' | 'configs'): typeof container.secrets =>
      container[kind].map((file) => ({ ...file, source: files[kind].get(file.source)?.name ?? file.source }));
    const attachments = task.networks.map((attachment) => {
      if (!networks.some((one) => one.name === attachment.network)) return attachment;
      // Add the original service's name as an alias, because the services may call each other by their full names.
      const aliases = [...new Set([...attachment.aliases, spec.name])];
      const network = this.nameOf(attachment.network);
      const name = interfaceNameOf(attachment);
      const driverOptions = name === undefined ? {} : { [interfaceNameOption]: name };
      return { ...attachment, network, aliases, driverOptions, ipv4: '', ipv6: '', mac: '' };
    });
    return {
      ...this.#own(spec),
      ports: [],
      task: {
        ...task,
        networks: attachments,
        container: {
          ...container,
          labels: this.#labels(container.labels),
          mounts: container.mounts.flatMap((mount) => this.#mount(mount, spec.name, lacks)),
          secrets: renamed('secrets'),
          configs: renamed('configs'),
          devices: [],
          networkMode: joined(container.networkMode),
          pidMode: joined(container.pidMode),
          ipcMode: joined(container.ipcMode),
          volumesFrom: container.volumesFrom.map((other) => this.nameOf(other)),
        },
      },
    };
  }

  #mount(mount: Mount, service: string, lacks: (what: string) => void): Mount[] {
    const template = mount.source.replaceAll(/\{\{-?\s*\.Service\.Name\s*-?\}\}/g, () => service);
    if (mount.type === 'VOLUME') {
      const volumeLabels = this.#labels(withoutSettings(mount.volumeLabels));
      const volumeOptions = mount.volumeOptions['type'] === 'tmpfs' ? mount.volumeOptions : {};
      return [{ ...mount, source: template && this.nameOf(template), volumeDriver: '', volumeOptions, volumeLabels }];
    }
    if (mount.type !== 'BIND' || this.#isLeftToCaller(mount)) return [mount];
    const path = normalizeSource(template);
    const isWritten = this.#directories.some((one) => isWithin(path, one));
    if (isDockerSocket(path) || (mount.readOnly ? isSocketPath(path) && !isWritten : !isData(path))) {
      lacks(`the host's ${path}`);
      return [];
    }
    const { project } = mount;
    if (project === undefined) {
      const isCopied = !mount.readOnly || isWritten;
      if (!isCopied) return [mount];
      const placed = this.#options.placeDirectory?.({ ...mount, source: path }, this.#rootOf(path));
      return [placed ?? { ...mount, source: this.#pathOf(path), createHostPath: true }];
    }
    // Clear the node ID, so that the files come from the cluster's stored content, and never from the project's own directory.
    const own = { ...project, key: this.keyOf(project.key), nodeId: '', replaces: [] };
    const root = this.#projectRootOf(mount, path);
    if (root === undefined) {
      // Replace the source of a writable file too, because a task uses a written file that it finds there.
      const source = mount.readOnly ? mount.source : ownPathOf(own.key, path, this.#options);
      return [{ ...mount, source, project: own }];
    }
    const source = this.#pathOf(isWithin(path, root) ? path : root);
    const createHostPath = mount.createHostPath || project.digest === '';
    return [{ ...mount, source, createHostPath, project: { ...own, dataRoot: this.#pathOf(root) } }];
  }
}

/** Whether a host path is a socket or may hold sockets. A container can use a socket even through a read-only mount. */
export function isSocketPath(path: string): boolean {
  return /\.sock(et)?$|^(\/var)?\/run(\/|$)/.test(path);
}

function isData(path: string): boolean {
  return !isHostPath(normalizeSource(path));
}

function isWrittenBind({ type, readOnly, project }: Mount): boolean {
  if (type !== 'BIND') return false;
  return project === undefined ? !readOnly : project.dataRoot !== '' || (project.digest === '' && !readOnly);
}
