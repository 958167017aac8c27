import { mkdir, readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { newId, version } from '../proto/base/index.ts';
import { canonicalRegistry, dockerHub } from '../proto/model/registry.ts';
import type { AgentConfig } from './config.ts';
import type { HostDescription } from './engine-api/index.ts';
import { hostFacts, writeFileAtomic } from './host/index.ts';
import { findAppArmor } from './runtime/index.ts';

/** What `docker info` says of this host. Its id is made once and stays, in and out of clusters. */
export async function describeHost(config: AgentConfig): Promise<HostDescription> {
  const { stateDirectory, runDirectory, storageDriver, runtime, labels, registries, log } = config;
  const entries = Object.entries(registries);
  return {
    version,
    id: await hostId(join(stateDirectory, 'agent')),
    rootDirectory: stateDirectory,
    runDirectory: join(runDirectory, 'runtime'),
    // Docker's word, which some tools look for.
    storageDriver: storageDriver === 'overlay' ? 'overlay2' : storageDriver,
    logDriver: log.driver,
    labels: Object.entries(labels).map(([name, value]) => `${name}=${value}`),
    runtime,
    genericResources: config.genericResources,
    hasAppArmor: findAppArmor() !== undefined,
    cgroupVersion: hostFacts().cgroupMode === 'v2' ? '2' : '1',
    ...(canonicalRegistry(config.defaultRegistry ?? dockerHub.name) === dockerHub.name
      ? { indexServer: dockerHub.credentialsKey }
      : {}),
    insecureRegistries: entries.flatMap(([name, { insecure }]) => (insecure === true ? [name] : [])),
    mirrors: entries.flatMap(([, { mirrors = [] }]) => mirrors),
  };
}

async function hostId(directory: string): Promise<string> {
  const path = join(directory, 'host-id');
  const known = await readFile(path, 'utf8').catch(() => '');
  if (known !== '') return known;
  const id = newId();
  await mkdir(directory, { recursive: true, mode: 0o700 });
  await writeFileAtomic(path, id);
  return id;
}
