import type { DataSpecInput } from '../../proto/gen/tallship/v1/DataSpec.ts';
import type { NetworkSpecInput } from '../../proto/gen/tallship/v1/NetworkSpec.ts';
import type { ServiceSpecInput } from '../../proto/gen/tallship/v1/ServiceSpec.ts';
import type { ImageBuild } from './image-build.ts';
import type { Variables } from './interpolate.ts';
import type { SourcePosition, Report } from './tree.ts';
import type { Parsed } from '../values/parsed.ts';

/** Compose's label for the id of a container's image, where its name has no digest: so a service sees that the image is another one. */
export const imageLabel = 'com.docker.compose.image';

/** What a Compose file asks of the cluster: specs with their final names. */
export interface Project {
  readonly name: string;
  readonly services: readonly ProjectService[];
  readonly networks: readonly NetworkSpecInput[];
  readonly secrets: readonly DataSpecInput[];
  readonly configs: readonly DataSpecInput[];
}

export interface ProjectService {
  readonly spec: ServiceSpecInput;
  /** How to make its image, where the file says so. */
  readonly build?: ImageBuild;
  /** Full names of services that must have come so far before this one starts. */
  readonly dependsOn: readonly Dependency[];
}

export interface Dependency {
  readonly service: string;
  readonly condition: 'started' | 'healthy' | 'completed';
  /** Replace this service's tasks when a deploy replaces those of the dependency. */
  readonly restart?: boolean;
  /** `required: false`: its failure is only a warning. */
  readonly optional?: boolean;
}

/** The world outside of the files, handed in so that the same input always gives the same specs. */
export interface ProjectEnvironment {
  /** Variables of the caller and of `.env`, for `${NAME}` and for names without a value. */
  readonly variables: Variables;
  /** A file's bytes, or why they cannot be had. Paths are absolute. */
  readonly read: (path: string) => Parsed<Uint8Array>;
  /** Short text that changes with the data. Secrets get a digest that is slow to guess from. */
  readonly digest: (data: Uint8Array, kind: 'secret' | 'config') => string;
  /** The user's home directory, for `~`. */
  readonly home: string;
  /** Only warn when a secret or config cannot be read. The result must not be deployed. */
  readonly allowMissingData?: boolean;
}

/** What all converters need. */
export interface Conversion extends ProjectEnvironment {
  readonly stack: string;
  readonly projectDirectory: string;
  readonly report: Report;
  readonly warn: Report;
  /** Directory to which paths written at this place are relative. */
  readonly directoryOf: (at: SourcePosition) => string;
}
