import { AppError } from './error.ts';

/**
 * The capability that a node reports if it lacks nats-server. Agents that predate this capability could not be installed without
 * nats-server.
 */
export const noNatsServerCapability = 'no-nats-server';

export interface NatsRelease {
  readonly version: string;
  /** The checksum of each architecture's archive. */
  readonly sha256: Readonly<Record<'amd64' | 'arm64', string>>;
}

export const natsReleasesUrl = 'https://github.com/nats-io/nats-server/releases/download';

/**
 * The release for hosts that have no package of nats-server. The NATS project supports its two newest minor series, and the Dockerfiles in
 * nats-io/nats-docker list each release's checksums. Run manager/bus/server-versions.test.ts with a new series before it is pinned.
 */
export const natsRelease: NatsRelease = {
  version: 'v2.15.3',
  sha256: {
    amd64: '32e18c1e78d7ef4f86e483070eef3abb2647c3d4d67e29668077c7ad81da0797',
    arm64: '4a2088b3ec7103bf79d6484f55e80ab5d10204811d9ae6f7a33e8544d98dd45d',
  },
};

/** Holds one directory, named after the supplied version. It is outside /usr/lib/tallship, so that no upgrade takes the program away. */
export const natsDirectory = '/usr/local/lib/tallship-nats';
export const natsLink = '/usr/local/bin/nats-server';

/** The name of a release's archive without `.tar.gz`, which is also the name of the directory in it. */
export function natsArchiveName(architecture: string, { version }: NatsRelease = natsRelease): string {
  return `nats-server-${version}-linux-${architecture}`;
}

/** The refusal to make a host a manager, with the commands that install the NATS project's own build where upgrades renew it. */
export function missingNatsServer(hostname: string, architecture: string, ...thenRun: readonly string[]): AppError {
  const cpu = architecture === 'arm64' ? 'arm64' : 'amd64';
  const name = natsArchiveName(cpu);
  const program = `${natsDirectory}/${natsRelease.version}/nats-server`;
  const commands = [
    `curl -fLO ${natsReleasesUrl}/${natsRelease.version}/${name}.tar.gz`,
    `echo '${natsRelease.sha256[cpu]}  ${name}.tar.gz' | sha256sum -c && tar -xzf ${name}.tar.gz`,
    `sudo install -D ${name}/nats-server ${program} && sudo ln -sf ${program} ${natsLink}`,
    ...thenRun,
  ];
  const problem = `${hostname} cannot be a manager without nats-server, so nothing was changed`;
  return new AppError('failedPrecondition', [`${problem}; run this on it and try again:`, ...commands].join('\n  '));
}
