/** Reads a Compose project from Docker, and examines its paths. Nothing here changes the Docker host. */
import { hash } from 'node:crypto';
import type { DiskUsage } from '../../../../proto/base/free-space.ts';
import { quoteForShell } from '../../../../proto/base/text/command-line.ts';
import { measureScript } from '../../../../proto/model/data/copy-scripts.ts';
import { AppError } from '../../../../proto/rpc/error.ts';
import { hasManifestOf } from './containerd-store.ts';
import { words, type DockerHost } from './docker-host.ts';
import { composeLabel, type DockerContainer, type DockerImage, type DockerProject } from './docker-types.ts';
import type { DockerVolume, PathFacts } from './docker-types.ts';
import { withoutImage } from './origins.ts';

interface DockerInfo {
  readonly ID: string;
  readonly DockerRootDir: string;
  readonly DriverStatus?: readonly (readonly string[])[] | null;
  readonly SecurityOptions: readonly string[] | null;
}

export interface Daemon {
  readonly importId: string;
  readonly rootDirectory: string;
  readonly hasContainerdStore: boolean;
  /** The host's boot ID, and the device and inode of `rootDirectory`. They show whether a node is this host. */
  readonly bootId: string;
  readonly pathId: string;
}

/** A node without Docker has deploy/docker-shim as its `docker`, which exits with 127. */
const isShim = '{ docker --version >/dev/null 2>&1; [ $? = 127 ]; }';
const byHand = 'copy its volumes by hand, as "Importing from Docker" in the manual describes';
const rootless = `if the project runs under rootless Docker, which stores other file owners than its containers see, ${byHand}`;
const podman = `an import cannot read a project from Podman; ${byHand}`;

/** Throws unless the host runs a Docker daemon that a project can be imported from. */
export async function readDaemon(host: DockerHost, stack: string, clusterId: string): Promise<Daemon> {
  // Podman answers to `docker` both through a wrapper of that name and through its socket.
  const answer = await host.run(`command -v docker >/dev/null && ! ${isShim} ||
      { echo "Docker is not installed$(! command -v podman >/dev/null || echo ', and ${podman}')" >&2; exit 1; }
    [[ $(docker version 2>&1) != *'Podman Engine'* ]] || { echo 'its docker is Podman, and ${podman}' >&2; exit 1; }
    docker ps -q >/dev/null || { ! compgen -G '/run/user/*/docker.sock' >/dev/null || echo '${rootless}' >&2; exit 1; }
    docker info --format '{{json .}}'
    cat /proc/sys/kernel/random/boot_id
    stat -L -c %d:%i "$(docker info --format '{{.DockerRootDir}}')"`);
  const [text = '', bootId = '', pathId = ''] = answer.split('\n');
  const {
    ID: id,
    DockerRootDir: rootDirectory,
    SecurityOptions: options,
    DriverStatus,
  } = JSON.parse(text) as DockerInfo;
  if (options?.some((one) => /name=(userns|rootless)/.test(one))) {
    const cause = `Docker on ${host.name} remaps user IDs, so its files have other owners than the containers see`;
    throw new AppError('unsupported', `${cause}; ${byHand}`);
  }
  return {
    importId: `import-${hash('sha256', `${id} ${stack} ${clusterId}`).slice(0, 16)}`,
    rootDirectory,
    hasContainerdStore: DriverStatus?.flat().includes('io.containerd.snapshotter.v1') === true,
    bootId,
    pathId,
  };
}

/** The details of the objects whose names `list` prints. An object that is removed meanwhile is left out. */
async function inspect<Details>(host: DockerHost, kind: string, list: string): Promise<Details[]> {
  const lines = await host.run(`names=$(${list})
    [ -z "$names" ] || docker ${kind} inspect --format '{{json .}}' $names 2>/dev/null || docker ps -q >/dev/null`);
  return lines === '' ? [] : lines.split('\n').map((line) => JSON.parse(line) as Details);
}

/** The project's containers, in the order of their replica numbers, and all others on the host. */
export async function readContainers(
  host: DockerHost,
  stack: string,
): Promise<Pick<DockerProject, 'containers' | 'others'>> {
  const all = await inspect<DockerContainer>(host, 'container', 'docker ps -aq');
  const isOwn = (one: DockerContainer): boolean =>
    composeLabel(one, 'project') === stack && composeLabel(one, 'oneoff') === 'False';
  const numberOf = (one: DockerContainer): number => Number(composeLabel(one, 'container-number'));
  return {
    containers: all.filter(isOwn).toSorted((a, b) => numberOf(a) - numberOf(b) || a.Name.localeCompare(b.Name)),
    others: all.filter((one) => !isOwn(one)),
  };
}

export async function readProject(host: DockerHost, stack: string, daemon: Daemon): Promise<DockerProject> {
  const { containers, others } = await readContainers(host, stack);
  const [first] = containers;
  if (first === undefined) {
    const projects = [...new Set(others.flatMap((one) => composeLabel(one, 'project') || []))].filter(
      (name) => name !== stack,
    );
    const advice = [
      ...(projects.length > 0 ? [`it has ${projects.join(', ')}; select one with -p`] : []),
      'if you have run `docker compose down`, first start the project there again, and check its data',
      ...((await host.run("compgen -G '/run/user/*/docker.sock' || true")) === '' ? [] : [rootless]),
      ...((await host.run('command -v podman || true')) === '' ? [] : [podman]),
    ];
    throw new AppError('failedPrecondition', `Docker on ${host.name} has no project ${stack}: ${advice.join('; ')}`);
  }
  const [volumes, images] = await Promise.all([
    inspect<DockerVolume>(host, 'volume', 'docker volume ls -q'),
    inspect<DockerImage>(host, 'image', `echo ${words([...new Set(containers.map(({ Image }) => Image))])}`),
  ]);
  const project = { containers, others, volumes, images, directory: composeLabel(first, 'project.working_dir') };
  return daemon.hasContainerdStore ? withRebuiltImages(host, daemon, project) : project;
}

/** Gives each container whose image Docker has forgotten the image that now has its tag, if a build has only repeated that image. */
async function withRebuiltImages(host: DockerHost, daemon: Daemon, project: DockerProject): Promise<DockerProject> {
  const rebuilt = new Map<string, DockerImage>();
  for (const container of withoutImage(project)) {
    const [image] = await inspect<DockerImage>(host, 'image', `echo ${words([container.Config.Image])}`);
    if (image !== undefined && (await hasManifestOf(host, daemon.rootDirectory, container, image)))
      rebuilt.set(container.Image, image);
  }
  return {
    ...project,
    containers: project.containers.map((one) => ({ ...one, Image: rebuilt.get(one.Image)?.Id ?? one.Image })),
    images: [...project.images, ...rebuilt.values()],
  };
}

/** Runs a script with each value as `$1`, and returns its outputs by value. */
async function forEach(host: DockerHost, values: readonly string[], script: string): Promise<Map<string, string>> {
  const unique = [...new Set(values)];
  const output = await host.run(String.raw`each() { ${script}
    }
    for value in ${words(unique)}; do each "$value"; printf '\0'; done`);
  const parts = output.split('\0');
  return new Map(unique.map((value, index) => [value, parts[index] ?? '']));
}

export async function examinePaths(host: DockerHost, paths: readonly string[]): Promise<Map<string, PathFacts>> {
  const script = `if [ -d "$1" ]; then type=directory; elif [ -f "$1" ]; then type=file; elif [ -e "$1" ]; then type=special; else type=missing; fi
    printf '%s %s %s %s' $type "$(find -H "$1" -maxdepth 0 -type d -empty -printf empty 2>/dev/null)" "$(findmnt -n -o FSTYPE -T "$1" 2>/dev/null | tail -1)" "$(realpath -m "$1")"`;
  const entries = [...(await forEach(host, paths, script))].map(([path, text]): [string, PathFacts] => {
    const [, type, empty, fileSystem = '', realPath = path] = /^(\w+) (\w*) (\S*) (.*)$/s.exec(text) ?? [];
    return [path, { type: type as PathFacts['type'], fileSystem, realPath, isEmpty: empty === 'empty' }];
  });
  return new Map(entries);
}

/** The space that a copy of each path needs. Throws if the host cannot send them. */
export async function measurePaths(host: DockerHost, paths: readonly string[]): Promise<Map<string, DiskUsage>> {
  const script = `command -v rsync >/dev/null || { echo 'rsync is not installed; install that package there' >&2; exit 1; }
    { ${measureScript}; } 2>/dev/null || true`;
  const entries = [...(await forEach(host, paths, script))].map(([path, text]): [string, DiskUsage] => {
    const [, , blocks = 0, inodes = 0] = text.split(' ').map(Number);
    return [path, { bytes: blocks * 512, inodes }];
  });
  return new Map(entries);
}

/** For each path, the digests of its files by their relative names. A single file has the empty name. */
export async function hashFiles(host: DockerHost, paths: readonly string[]): Promise<Map<string, Map<string, string>>> {
  const script = `if [ -f "$1" ]; then sha256sum <"$1"; else (cd "$1"; find . -name .git -prune -o -type f -exec sha256sum {} + || true); fi`;
  const digestsOf = (text: string): Map<string, string> =>
    new Map([...text.matchAll(/^(\w{64}) {2}(?:-|\.\/(.*))$/gm)].map(([, sum, name = '']) => [name, `sha256:${sum}`]));
  return new Map([...(await forEach(host, paths, script))].map(([path, text]) => [path, digestsOf(text)]));
}

/** For each container ID, the paths that the container has added or changed outside of its mounts. */
export async function readChangedFiles(host: DockerHost, ids: readonly string[]): Promise<Map<string, string[]>> {
  const outputs = await forEach(host, ids, 'docker diff "$1" | grep -v ^D | cut -c3- || true');
  return new Map([...outputs].map(([id, text]) => [id, text.split('\n').filter(Boolean)]));
}

/** Those of the `hostnames` that occur in the name of a file near the top of one of the paths. */
export async function findHostnames(
  host: DockerHost,
  hostnames: readonly string[],
  paths: readonly string[],
): Promise<string[]> {
  if (paths.length === 0) return [];
  const found = await forEach(host, hostnames, `find ${words(paths)} -maxdepth 3 -name "*$1*" -print -quit || true`);
  return hostnames.filter((name) => found.get(name) !== '');
}

/** The systemd units and cron files that name the project's directory, and so may start the project again. */
export async function findStarters(host: DockerHost, directory: string): Promise<string[]> {
  if (directory.length <= 1) return [];
  const places = '/etc/systemd/system /etc/cron* /var/spool/cron /etc/rc.local';
  // The name must end there, because `/srv/shop-admin` is another project than `/srv/shop`.
  const pattern = `(^|[^[:alnum:]_])${directory.replaceAll(/[\\.[*+?{(|^$)]/g, '\\$&')}([^[:alnum:]_.-]|$)`;
  return (await host.run(`grep -rlsE -- ${quoteForShell(pattern)} ${places} || true`)).split('\n').filter(Boolean);
}
