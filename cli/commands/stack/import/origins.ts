/** Matches the services and mounts of a Compose file with what Docker has. The functions have no side effects. */
import { join, relative } from 'node:path/posix';
import type { Mount } from '../../../../proto/gen/tallship/v1/Mount.ts';
import type { ServiceSpec } from '../../../../proto/gen/tallship/v1/ServiceSpec.ts';
import { boundDirectoryOf } from '../../../../proto/model/data/bound-directory.ts';
import { normalizeSource } from '../../../../proto/model/index.ts';
import { stackOf } from '../../../../proto/model/stacks/stack.ts';
import { composeLabel, type DockerContainer, type DockerMount } from './docker-types.ts';
import type { DockerImage, DockerProject, DockerVolume } from './docker-types.ts';

/** Where the Docker host has the content of a mount. */
export interface Origin {
  readonly path: string;
  readonly volume?: DockerVolume | undefined;
  /** Whether one of Docker's containers can write there. */
  readonly isWritable?: boolean;
}

/** By service name and then by mount target. Anonymous volumes are not included, because each replica has its own. */
export type Origins = ReadonlyMap<string, ReadonlyMap<string, Origin>>;

/** The service's key in the Compose file. */
export function keyOfService(spec: ServiceSpec): string {
  return spec.task.container.labels['com.docker.compose.service'] ?? spec.name.slice(`${stackOf(spec)}_`.length);
}

/** A service's containers. The first one corresponds to slot 1. */
export function containersOf({ containers }: DockerProject, spec: ServiceSpec): DockerContainer[] {
  return containers.filter((one) => composeLabel(one, 'service') === keyOfService(spec));
}

export function imageOf({ images }: DockerProject, container: DockerContainer | undefined): DockerImage | undefined {
  return images.find(({ Id }) => Id === container?.Image);
}

/** One container for each image of which Docker has no record. */
export function withoutImage(docker: DockerProject): DockerContainer[] {
  const containers = docker.containers.filter((one) => imageOf(docker, one) === undefined);
  return [...new Map(containers.map((one) => [one.Image, one])).values()];
}

/** Undefined for a mount that has no lasting content, such as a tmpfs. */
export function originOf(docker: DockerProject, { Type, Name, Source, RW }: DockerMount): Origin | undefined {
  if (Type === 'tmpfs' || Type === 'image') return undefined;
  return { path: Source, ...(Type !== 'bind' && originOfVolume(docker, Name)), isWritable: RW };
}

function originOfVolume({ volumes }: DockerProject, name: string | undefined): Origin | undefined {
  const volume = volumes.find(({ Name }) => Name === name);
  return volume && { volume, path: boundDirectoryOf({ options: volume.Options ?? {} }) ?? volume.Mountpoint };
}

/**
 * Finds the origin of each mount in the specs, as the Compose file in `directory` has them. What a container has at the same target comes
 * first, so that a volume which the file has renamed or newly named gets its data.
 */
export function findOrigins(docker: DockerProject, specs: readonly ServiceSpec[], directory: string): Origins {
  const ofMount = (spec: ServiceSpec, { type, source, target, project }: Mount): Origin | undefined => {
    const mounts = containersOf(docker, spec)[0]?.Mounts ?? [];
    const mounted = mounts.find(({ Destination }) => normalizeSource(Destination) === normalizeSource(target));
    if (mounted !== undefined) return originOf(docker, mounted);
    if (type === 'VOLUME') return originOfVolume(docker, source);
    return { path: project === undefined ? source : join(docker.directory, relative(directory, source)) };
  };
  const ofService = (spec: ServiceSpec): [string, Origin][] =>
    spec.task.container.mounts.flatMap((mount): [string, Origin][] => {
      const origin = mount.source !== '' && ['BIND', 'VOLUME'].includes(mount.type) && ofMount(spec, mount);
      return origin ? [[normalizeSource(mount.target), origin]] : [];
    });
  return new Map(specs.map((spec) => [spec.name, new Map(ofService(spec))]));
}

/** The paths at which a container may have the secret or config with this target. */
export function placesOf(target: string): string[] {
  return [target, `/${target}`, `/run/secrets/${target}`];
}
