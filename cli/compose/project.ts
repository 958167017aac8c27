import type { DataSpecInput } from '../../proto/gen/tallship/v1/DataSpec.ts';
import type { NetworkSpecInput } from '../../proto/gen/tallship/v1/NetworkSpec.ts';
import type { PreviewSettings } from '../../proto/gen/tallship/v1/PreviewSettings.ts';
import type { ServiceSpecInput } from '../../proto/gen/tallship/v1/ServiceSpec.ts';
import type { ImageBuild } from './image-build.ts';
import type { Variables } from './interpolate.ts';
import type { SourcePosition, Report } from './tree.ts';
import type { Parsed } from '../values/parsed.ts';

/** A Compose project as specs with their final names. */
export interface Project {
  readonly name: string;
  readonly services: readonly ProjectService[];
  /** The services that are left out when a deploy names only some services. Their images may still need to be built. */
  readonly omitted?: readonly ProjectService[];
  readonly networks: readonly NetworkSpecInput[];
  readonly secrets: readonly DataSpecInput[];
  /** Secrets whose content comes from a command. Loading a project runs no commands, so these secrets are not in `secrets` yet. */
  readonly commandSecrets?: readonly CommandSecret[];
  readonly configs: readonly DataSpecInput[];
  /** The volumes that services mount and that must exist already. */
  readonly externalVolumes: readonly string[];
  /** The preview's settings, if this project is a preview: an isolated copy of another project. */
  readonly preview?: PreviewSettings;
}

export interface CommandSecret {
  readonly key: string;
  readonly words: readonly string[];
  readonly directory: string;
  /** A spec with placeholder content. Services refer to its name until the command has run. */
  readonly pending: DataSpecInput;
  readonly specOf: (data: Uint8Array) => DataSpecInput;
}

export interface ProjectService {
  readonly spec: ServiceSpecInput;
  readonly build?: ImageBuild;
  /** The services, by full name, that must meet a condition before this one starts. */
  readonly dependsOn: readonly Dependency[];
}

export interface Dependency {
  readonly service: string;
  readonly condition: 'started' | 'healthy' | 'completed';
  /** Replace this service's tasks when a deploy replaces those of the dependency. */
  readonly restart?: boolean;
  /** Set by `required: false`. A failure of the dependency is then only a warning. */
  readonly optional?: boolean;
}

/** Everything outside the files, injected so that the same input always gives the same specs. */
export interface ProjectEnvironment {
  /** Variables of the caller and of `.env`, for `${NAME}` and for names without a value. */
  readonly variables: Variables;
  /** A file's content, or the reason why it cannot be read. Paths are absolute. */
  readonly read: (path: string) => Parsed<Uint8Array>;
  /** Computes a short digest of the data. A secret's digest is deliberately slow to compute, to resist brute-force guessing. */
  readonly digest: (data: Uint8Array, kind: 'secret' | 'config') => string;
  /** The user's home directory, for `~`. */
  readonly home: string;
  /** Only warn when a secret or config cannot be read. The result must not be deployed. */
  readonly allowMissingData?: boolean;
}

/** The environment and helpers that all converters from Compose sections to specs share. */
export interface Conversion extends ProjectEnvironment {
  readonly stack: string;
  readonly projectDirectory: string;
  readonly report: Report;
  readonly warn: Report;
  /** Returns the next step for a user who has not set a variable. */
  readonly adviceFor: (variable: string) => string;
  /** The directory that a path at this position is relative to. */
  readonly directoryOf: (at: SourcePosition) => string;
}
