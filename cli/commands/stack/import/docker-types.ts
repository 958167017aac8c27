/** The parts of Docker's Engine API objects that an import reads. */
type Labels = Readonly<Record<string, string>> | null;

export interface DockerMount {
  readonly Type: string;
  readonly Name?: string;
  readonly Source: string;
  readonly Destination: string;
  readonly RW: boolean;
}

interface DockerProcess {
  readonly Cmd?: readonly string[] | null;
  readonly Entrypoint?: readonly string[] | null;
  readonly User?: string;
}

export interface DockerContainer {
  readonly Id: string;
  readonly Name: string;
  /** The image's ID. */
  readonly Image: string;
  readonly ImageManifestDescriptor?: { readonly digest: string } | null;
  readonly State: { readonly Running: boolean; readonly ExitCode: number; readonly StartedAt: string };
  readonly Config: DockerProcess & {
    readonly Hostname: string;
    readonly Image: string;
    readonly Env: readonly string[] | null;
    readonly Labels: Labels;
    readonly StopTimeout?: number | null;
  };
  readonly HostConfig: {
    readonly RestartPolicy: { readonly Name: string; readonly MaximumRetryCount: number };
    readonly PortBindings: Readonly<Record<string, readonly { readonly HostPort: string }[] | null>> | null;
  };
  readonly Mounts: readonly DockerMount[];
}

export interface DockerVolume {
  readonly Name: string;
  readonly Driver: string;
  readonly Mountpoint: string;
  readonly Labels: Labels;
  readonly Options: Labels;
}

export interface DockerImage {
  readonly Id: string;
  readonly RepoDigests: readonly string[] | null;
  readonly Os: string;
  readonly Architecture: string;
  readonly Size: number;
  /** Set if Docker has forgotten the image, so that only its registry can supply it. */
  readonly isRemote?: boolean;
  readonly Config:
    | (DockerProcess & {
        readonly Env?: readonly string[] | null;
        readonly Volumes?: Readonly<Record<string, unknown>> | null;
      })
    | null;
}

export interface DockerProject {
  readonly containers: readonly DockerContainer[];
  /** The host's other containers, including those of `docker compose run`. */
  readonly others: readonly DockerContainer[];
  /** All volumes of the host. */
  readonly volumes: readonly DockerVolume[];
  readonly images: readonly DockerImage[];
  /** The project's directory on the Docker host. */
  readonly directory: string;
}

/** What is at a path of the Docker host. */
export interface PathFacts {
  readonly type: 'directory' | 'file' | 'special' | 'missing';
  readonly fileSystem: string;
  readonly realPath: string;
  /** Whether it is a directory without entries. */
  readonly isEmpty: boolean;
}

export function composeLabel({ Config }: DockerContainer, name: string): string {
  return Config.Labels?.[`com.docker.compose.${name}`] ?? '';
}

export function nameOf({ Name }: DockerContainer): string {
  return Name.replace(/^\//, '');
}

/** The host ports that a container publishes. */
export function hostPortsOf({ HostConfig }: DockerContainer): number[] {
  const bindings = Object.values(HostConfig.PortBindings ?? {}).flatMap((list) => list ?? []);
  return [...new Set(bindings.flatMap(({ HostPort }) => Number(HostPort) || []))];
}
