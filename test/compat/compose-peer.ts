import { spawnSync } from 'node:child_process';
import { findProgram } from '../../proto/testing/requirements.ts';

export const dockerCompose = findProgram('docker-compose');
export const noDaemon = { DOCKER_HOST: 'unix:///nonexistent/docker.sock' };

interface PeerService {
  readonly environment?: Readonly<Record<string, string | null>>;
}

export interface PeerProject {
  readonly name: string;
  readonly services: Readonly<Record<string, PeerService>>;
}

interface PeerOptions {
  readonly cwd: string;
  readonly env: Readonly<Record<string, string>>;
  readonly input?: string;
}

/** The result of `docker-compose config`, or its error message. It needs no daemon, and is given none. */
export function peerConfig(args: readonly string[], options: PeerOptions): PeerProject | string {
  const env = { ...options.env, ...noDaemon };
  const result = spawnSync(dockerCompose ?? 'docker-compose', [...args, 'config', '--format=json'], {
    ...options,
    env,
    encoding: 'utf8',
  });
  if (result.error) throw result.error;
  return result.status === 0 ? (JSON.parse(result.stdout, comparable) as PeerProject) : result.stderr;
}

const unordered = new Set(['volumes', 'ports', 'secrets', 'configs', 'devices', 'cap_add', 'cap_drop', 'extra_hosts']);

/** Leaves out what cannot affect a container: extensions, label files that are already read, and the order of sets. */
function comparable(key: string, value: unknown): unknown {
  if (key.startsWith('x-') || key === 'label_file') return undefined;
  return unordered.has(key) && Array.isArray(value)
    ? [...new Set(value.map((item) => JSON.stringify(item)))].toSorted()
    : value;
}
