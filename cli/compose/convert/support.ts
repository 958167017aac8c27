import type { Conversion } from '../project.ts';
import type { Entry, Table, Tree } from '../tree.ts';

export interface KeySupport {
  readonly status: 'warned' | 'refused';
  readonly note: string;
}

const warned = (note: string): KeySupport => ({ status: 'warned', note });
const refused = (note: string): KeySupport => ({ status: 'refused', note });

const windowsOnly = warned('it applies only to Windows containers');
const localCache = warned('the builder uses only its local cache');
const noAttestations = warned('the builder writes no attestations');
const noModels = refused('Docker Model Runner is not available; run the model server as a service');
const cdiOnly = warned('devices are configured by their CDI specification on the node');

/**
 * The keys of the Compose schema that Tallship does not implement. `*` stands for a user-chosen name. A key is refused only when ignoring
 * it would give a wrong result.
 */
export const unsupportedKeys: Readonly<Record<string, KeySupport>> = {
  models: warned('Docker Model Runner is not available'),
  'networks.*.ipam.options': warned('the built-in address allocator has no options'),
  'secrets.*.driver': refused('secret plugins are not supported; use file, environment or external'),
  'secrets.*.driver_opts': warned('secret plugins are not supported'),
  'services.*.attach': warned('deploying does not stream logs; use `tsctl service logs`'),
  'services.*.build.cache_from': localCache,
  'services.*.build.cache_to': localCache,
  'services.*.build.isolation': windowsOnly,
  'services.*.build.privileged': warned('build steps run unprivileged'),
  'services.*.build.provenance': noAttestations,
  'services.*.build.sbom': noAttestations,
  'services.*.cpu_count': windowsOnly,
  'services.*.cpu_percent': windowsOnly,
  'services.*.credential_spec': windowsOnly,
  'services.*.deploy.resources.reservations.devices.options': cdiOnly,
  'services.*.develop': warned('it applies only to `docker compose watch`'),
  'services.*.gpus.options': cdiOnly,
  'services.*.isolation': windowsOnly,
  'services.*.models': noModels,
  'services.*.networks.*.link_local_ips': refused('link-local addresses cannot be assigned; use ipv4_address'),
  'services.*.ports.app_protocol': warned('ports are forwarded without inspecting the protocol'),
  'services.*.provider': refused('provider plugins are not supported; run the service from an image'),
  'services.*.volumes.bind.selinux': warned('containers are not confined by SELinux, so files are not relabelled'),
  'services.*.volumes.consistency': warned('it applies only to Docker Desktop'),
};

/** All prefixes of the unsupported keys' paths. The search for unsupported keys visits only these subtrees of a file. */
const prefixes = new Set(
  Object.keys(unsupportedKeys).flatMap((key) => key.split('.').map((_, at, all) => `${all.slice(0, at).join('.')}.`)),
);

/** Reports the unsupported keys of a file and returns the file without them. */
export function withoutUnsupported(file: Table, { warn, report }: Conversion): Table {
  const visit = (tree: Tree, pattern: string, path: string): Tree => {
    if (tree.kind === 'scalar' || !prefixes.has(pattern)) return tree;
    if (tree.kind === 'table') return visitTable(tree, pattern, path);
    return { ...tree, items: tree.items.map((item) => visit(item, pattern, path)) };
  };
  const visitTable = (table: Table, parent: string, path: string): Table => {
    const entries = new Map<string, Entry>();
    for (const [key, { at, value }] of table.entries) {
      const pattern = parent + (prefixes.has(`${parent}*.`) ? '*' : key);
      const support = unsupportedKeys[pattern];
      if (support === undefined) entries.set(key, { at, value: visit(value, `${pattern}.`, `${path}${key}.`) });
      else if (support.status === 'refused') report(at, `${path}${key}: ${support.note}`);
      else warn(at, `${pattern.replace('services.*.', '')} has no effect: ${support.note}`);
    }
    return { ...table, entries };
  };
  return visitTable(file, '', '');
}
