import { canonicalRegistry, dockerHub, findByRegistry } from '../../proto/model/registry.ts';
import { AppError } from '../../proto/rpc/error.ts';
import { parseManifest } from './manifest.ts';
import { defaultRegistryOf, defaultTag, locate, normalize, parseReference } from './reference.ts';
import { accessTo } from './registry/access.ts';
import { RegistryClient } from './registry/client.ts';
import { withRetry } from './registry/retry.ts';
import { readBody } from '../host/index.ts';
import { withErrorContext } from './store/context.ts';
import type { Platform, RegistryAuth, RegistrySettings, RemoteImage, TransferOptions } from './types.ts';

/** Questions to registries that change nothing on this host. */

async function withClient<T>(
  settings: RegistrySettings,
  registry: string,
  { auth, signal }: TransferOptions,
  work: (client: RegistryClient) => Promise<T>,
): Promise<T> {
  const client = new RegistryClient(await accessTo(settings, registry, auth));
  try {
    return await withRetry({ attempts: 3, signal }, () => work(client));
  } finally {
    client.close();
  }
}

function chosenRegistry(settings: RegistrySettings, registry: string): string {
  const host = canonicalRegistry(registry) || defaultRegistryOf(settings);
  if (host !== '') return host;
  throw new AppError('failedPrecondition', 'specify a registry, or set defaultRegistry in agent.yaml');
}

/** Throws `unauthenticated` when the registry refuses the user. */
export async function checkLogin(settings: RegistrySettings, registry: string, auth: RegistryAuth): Promise<void> {
  await withClient(settings, chosenRegistry(settings, registry), { auth }, (client) => client.checkLogin());
}

/** Repositories of a registry's catalogue whose name holds the term. */
export async function searchRepositories(
  settings: RegistrySettings,
  term: string,
  options: TransferOptions,
): Promise<string[]> {
  const slash = term.indexOf('/');
  const named = slash > 0 && /[.:]/.test(term.slice(0, slash));
  const registry = chosenRegistry(settings, named ? term.slice(0, slash) : '');
  if (registry === dockerHub.name && findByRegistry(settings.registries, registry)?.url === undefined) {
    throw new AppError(
      'unsupported',
      'searching Docker Hub is not supported: use its website, or search REGISTRY/TERM',
    );
  }
  const wanted = named ? term.slice(slash + 1) : term;
  const names = await withClient(settings, registry, options, (client) => client.catalog(options.signal));
  const prefix = registry === defaultRegistryOf(settings) ? '' : `${registry}/`;
  return names.filter((name) => name.includes(wanted)).map((name) => `${prefix}${name}`);
}

/** All versions that a registry has of a repository, as whole references. */
export async function listVersions(
  settings: RegistrySettings,
  text: string,
  options: TransferOptions,
): Promise<string[]> {
  const { registry, repository } = locate(normalize(parseReference(text), settings), settings);
  return await withErrorContext(`cannot list the tags of "${text}":`, async () => {
    const tags = await withClient(settings, registry, options, (client) => client.tags(repository, options.signal));
    return tags.map((tag) => `${text}:${tag}`);
  });
}

/** What a registry has under a name, without fetching it. */
export async function describeRemote(
  settings: RegistrySettings,
  text: string,
  options: TransferOptions,
): Promise<RemoteImage> {
  const reference = normalize(parseReference(text), settings);
  const { registry, repository } = locate(reference, settings);
  return await withErrorContext(`cannot look up "${text}":`, () =>
    withClient(settings, registry, options, async (client) => {
      const wanted = reference.digest || reference.tag || defaultTag;
      const { body, digest, mediaType } = await client.fetchManifest(repository, wanted, options.signal);
      const manifest = parseManifest(body, 'its manifest');
      const platforms =
        'manifests' in manifest
          ? manifest.manifests.flatMap(({ platform }) =>
              platform === undefined || platform.os === 'unknown' ? [] : toPlatform(platform),
            )
          : [await platformOf(client, repository, manifest.config.digest)];
      return { digest, mediaType: manifest.mediaType ?? mediaType, size: body.length, platforms };
    }),
  );
}

async function platformOf(client: RegistryClient, repository: string, config: string): Promise<Platform> {
  const { body } = await client.openBlob(repository, config, 0);
  const parsed: unknown = JSON.parse((await readBody(body, 8 << 20)).toString('utf8'));
  const { os = 'linux', architecture = '', variant } = Object(parsed);
  return toPlatform({ os, architecture, variant });
}

function toPlatform({
  os,
  architecture,
  variant,
}: {
  os: string;
  architecture: string;
  variant?: string | undefined;
}): Platform {
  return { os, architecture, ...(variant === undefined ? {} : { variant }) };
}
