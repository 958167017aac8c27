import { retryOutage } from '../../proto/http/retry.ts';
import { canonicalRegistry, dockerHub, findByRegistry } from '../../proto/model/images/registry.ts';
import { AppError } from '../../proto/rpc/error.ts';
import { choosePlatform, parseConfig, parseManifest, type Index, type Manifest } from './manifest.ts';
import { defaultRegistryOf, defaultTag, locate, normalize, parseReference } from './reference.ts';
import { accessTo } from './registry/access.ts';
import { RegistryClient } from './registry/client.ts';
import { hostPlatform, readBody } from '../host/index.ts';
import { withErrorContext, type StoreContext } from './store/context.ts';
import type {
  DescribeOptions,
  ImageConfig,
  Platform,
  RegistryAuth,
  RegistrySettings,
  RemoteImage,
  TransferOptions,
} from './types.ts';

/** Runs a read-only query against a registry, with retries. */
async function withClient<T>(
  { registries, clock }: StoreContext,
  registry: string,
  { auth, signal, isOptional }: TransferOptions,
  work: (client: RegistryClient) => Promise<T>,
): Promise<T> {
  using client = new RegistryClient(await accessTo(registries, registry, auth));
  return await retryOutage({ attempts: 3, signal, clock, isOptional }, () => work(client));
}

function chosenRegistry(settings: RegistrySettings, registry: string): string {
  const host = canonicalRegistry(registry) || defaultRegistryOf(settings);
  if (host !== '') return host;
  throw new AppError('failedPrecondition', 'specify a registry, or set defaultRegistry in agent.yaml');
}

/** Verifies credentials for `docker login`. Throws `unauthenticated` if the registry rejects them. */
export async function checkLogin(store: StoreContext, registry: string, auth: RegistryAuth): Promise<void> {
  await withClient(store, chosenRegistry(store.registries, registry), { auth }, (client) => client.checkLogin());
}

/** The repositories in a registry's catalog whose name contains the term. */
export async function searchRepositories(
  store: StoreContext,
  term: string,
  options: TransferOptions,
): Promise<string[]> {
  const settings = store.registries;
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
  const names = await withClient(store, registry, options, (client) => client.catalog(options.signal));
  const prefix = registry === defaultRegistryOf(settings) ? '' : `${registry}/`;
  return names.filter((name) => name.includes(wanted)).map((name) => `${prefix}${name}`);
}

/** All tags of a repository, as full references. */
export async function listVersions(store: StoreContext, text: string, options: TransferOptions): Promise<string[]> {
  const { registry, repository } = locate(normalize(parseReference(text), store.registries), store.registries);
  return await withErrorContext(`cannot list the tags of "${text}":`, async () => {
    const tags = await withClient(store, registry, options, (client) => client.tags(repository, options.signal));
    return tags.map((tag) => `${text}:${tag}`);
  });
}

/** The descriptions of remote images by `REGISTRY/REPOSITORY@DIGEST`, least recently used first. They never become outdated. */
export type DescriptionCache = Map<string, RemoteImage>;

const descriptionsMax = 1000;

/**
 * Describes a remote image without pulling it. The registry is always asked for the digest, so it decides who may see the image. The
 * manifest is downloaded only if `cache` lacks that digest, because registries count such a download against their rate limits.
 */
export async function describeRemote(
  store: StoreContext,
  cache: DescriptionCache,
  text: string,
  options: DescribeOptions,
): Promise<RemoteImage> {
  const reference = normalize(parseReference(text), store.registries);
  const { registry, repository } = locate(reference, store.registries);
  const wanted = reference.digest || reference.tag || defaultTag;
  const keyOf = (digest = ''): string => `${registry}/${repository}@${digest}`;
  const described = await withErrorContext(`cannot look up "${text}":`, () =>
    withClient(store, registry, options, async (client) => {
      const known = cache.get(keyOf(await client.manifestDigest(repository, wanted, options.signal)));
      const isComplete = known !== undefined && (options.withConfig !== true || 'config' in known);
      return isComplete ? known : await fetchDescription(client, repository, wanted, options);
    }),
  );
  cache.delete(keyOf(described.digest));
  cache.set(keyOf(described.digest), described);
  const [oldest = ''] = cache.keys();
  if (cache.size > descriptionsMax) cache.delete(oldest);
  const { config, ...rest } = described;
  return options.withConfig === true && config !== undefined ? { ...rest, config } : rest;
}

async function fetchDescription(
  client: RegistryClient,
  repository: string,
  tagOrDigest: string,
  options: DescribeOptions,
): Promise<RemoteImage> {
  const { body, digest, mediaType } = await client.fetchManifest(repository, tagOrDigest, options.signal);
  const manifest = parseManifest(body, 'its manifest');
  const platforms =
    'manifests' in manifest
      ? manifest.manifests.flatMap(({ platform }) =>
          platform === undefined || platform.os === 'unknown' ? [] : toPlatform(platform),
        )
      : [await platformOf(client, repository, manifest.config.digest)];
  return {
    digest,
    mediaType: manifest.mediaType ?? mediaType,
    size: body.length,
    platforms,
    ...(options.withConfig === true && { config: await configOf(client, repository, manifest, options) }),
  };
}

/** Fetches a remote image's container settings, for this host's platform if the index has it, and otherwise for the first platform. */
async function configOf(
  client: RegistryClient,
  repository: string,
  top: Manifest | Index,
  { signal }: TransferOptions,
): Promise<ImageConfig['config']> {
  const chosen = 'manifests' in top ? (choosePlatform(top, hostPlatform) ?? top.manifests[0]) : undefined;
  const remote = chosen && (await client.fetchManifest(repository, chosen.digest, signal));
  const manifest = remote === undefined ? top : parseManifest(remote.body, 'its manifest');
  if ('manifests' in manifest) throw new AppError('unsupported', 'its index points to no image');
  const { body } = await client.openBlob(repository, manifest.config.digest, 0);
  return parseConfig(await readBody(body, 8 << 20), 'its configuration').config;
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
}: Omit<Platform, 'variant'> & { variant?: string | undefined }): Platform {
  return { os, architecture, ...(variant === undefined ? {} : { variant }) };
}
