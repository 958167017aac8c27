import {
  canonicalRegistry,
  defaultRegistryKey,
  dockerHub,
  findByRegistry,
} from '../../../proto/model/images/registry.ts';
import { defaultRegistryOf } from '../reference.ts';
import type { RegistryAuth, RegistrySetting, RegistrySettings } from '../types.ts';
import type { RegistryAccess } from './client.ts';
import { storedCredentials } from './credentials.ts';

/** How to reach a registry, with the caller's login or else the one in the node's credentials file. */
export async function accessTo(
  settings: RegistrySettings,
  registry: string,
  given: RegistryAuth | undefined,
): Promise<RegistryAccess> {
  const { registries, credentialsFile } = settings;
  let auth = given !== undefined && belongsTo(given, registry, settings) ? given : undefined;
  if (credentialsFile !== undefined) auth ??= await storedCredentials(credentialsFile, registry);
  const setting = findByRegistry(registries, registry) ?? {};
  const url = setting.url ?? (registry === dockerHub.name ? `https://${dockerHub.apiHost}` : undefined);
  const mirrors = (setting.mirrors ?? []).map((mirror) => ({
    url: mirror,
    setting: trustOf([setting, findByRegistry(registries, mirror) ?? {}]),
  }));
  return { registry, setting: { ...setting, url }, auth: auth ?? {}, mirrors };
}

/** What any of the settings trusts. A mirror's own entry can thus allow its certificate without weakening the checks of its registry. */
function trustOf(settings: readonly RegistrySetting[]): RegistrySetting {
  return {
    insecure: settings.some(({ insecure }) => insecure),
    caCertificates: settings.flatMap(({ caCertificates }) => caCertificates ?? []).join('\n') || undefined,
  };
}

/**
 * Whether a client's credentials are meant for `registry`. Clients choose the credentials for a short name without knowing this node's
 * default registry, and a wrong choice must not leak a password.
 */
function belongsTo({ server = '' }: RegistryAuth, registry: string, settings: RegistrySettings): boolean {
  if (server === '') return true;
  if (server === defaultRegistryKey)
    return settings.defaultRegistry !== undefined && registry === defaultRegistryOf(settings);
  return (canonicalRegistry(server) === dockerHub.name) === (registry === dockerHub.name);
}
