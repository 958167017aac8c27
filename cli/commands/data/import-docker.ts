import { resolve } from 'node:path';
import { Command } from 'commander';
import { stringify } from 'yaml';
import * as z from 'zod';
import { parseSize } from '../../../proto/base/text/size.ts';
import { canonicalRegistry, dockerHub } from '../../../proto/model/images/registry.ts';
import { AppError } from '../../../proto/rpc/error.ts';
import { pairsOf } from '../../values/pairs.ts';
import type { Context } from '../../context.ts';
import { note } from '../../base/io.ts';
import { readNamed } from '../../base/read-file.ts';

/** `tsctl config import-docker` converts Docker's daemon settings to the agent's. */

const texts = z.array(z.string());
/** Docker refuses to start with any other mirror. */
const mirror = z
  .string()
  .refine(
    (url) => /^https?:\/\/[^/?#@]+(\/[^?#]*)?$/.test(url) && URL.canParse(url),
    'expected an http:// or https:// URL without a login or a query',
  );
const daemon = z.looseObject({
  debug: z.boolean().optional(),
  'default-address-pools': z.array(z.object({ base: z.string(), size: z.int() })).optional(),
  'default-runtime': z.string().optional(),
  'default-shm-size': z.union([z.string(), z.int()]).optional(),
  'default-ulimits': z.record(z.string(), z.object({ Soft: z.int(), Hard: z.int() })).optional(),
  dns: texts.optional(),
  'dns-opts': texts.optional(),
  'dns-search': texts.optional(),
  group: z.string().optional(),
  hosts: texts.optional(),
  init: z.boolean().optional(),
  'insecure-registries': texts.optional(),
  labels: texts.optional(),
  'log-driver': z.string().optional(),
  'log-level': z.string().optional(),
  'log-opts': z.record(z.string(), z.string()).optional(),
  'node-generic-resources': texts.optional(),
  proxies: z.record(z.string(), z.string()).optional(),
  'registry-mirrors': z.array(mirror).optional(),
  'storage-driver': z.string().optional(),
  tls: z.boolean().optional(),
  tlscacert: z.string().optional(),
  tlscert: z.string().optional(),
  tlskey: z.string().optional(),
  tlsverify: z.boolean().optional(),
  'userns-remap': z.string().optional(),
});
type Daemon = z.infer<typeof daemon>;

/** Docker daemon settings that need no conversion, because the agent has their behaviour built in. */
const alwaysOn = new Set([
  'live-restore',
  'containerd',
  'features',
  'userland-proxy',
  'iptables',
  'ip6tables',
  'ip-forward',
]);

/** Settings with an equivalent that cannot be converted automatically. */
const elsewhere: Readonly<Record<string, string>> = {
  'data-root': 'set stateDirectory to a separate directory; it cannot be shared with Docker',
  'exec-root': 'set runDirectory to a separate directory; it cannot be shared with Docker',
  'metrics-addr': 'set metricsAddress; the port cannot be shared with Docker, and the metrics have other names',
  'cgroup-parent': 'set --cgroup-parent per container',
  'seccomp-profile': 'set --security-opt per container',
  'no-new-privileges': 'set --security-opt per container',
};

/**
 * Converts Docker's daemon settings. Returns the content of `agent.yaml` as an object, and a message for each setting that was left out.
 */
export function convertDaemon(settings: Daemon): { readonly agent: object; readonly left: readonly string[] } {
  const unknown = Object.keys(settings).filter((name) => !(name in daemon.shape) && !alwaysOn.has(name));
  const { hosts = [], labels = [], group, dns } = settings;
  const ranges = (settings['insecure-registries'] ?? []).filter(isRange);
  const own = hosts.filter((host) => host.startsWith('tcp://') || host.startsWith('unix:///'));
  const agent = {
    logLevel: settings['log-level'] ?? (settings.debug === true ? 'debug' : undefined),
    socketGroup: group,
    hosts: own.length === 0 ? undefined : own,
    tls: tlsOf(settings),
    storageDriver: settings['storage-driver']?.replace(/^overlay2$/, 'overlay'),
    runtime: settings['default-runtime'],
    registries: registriesOf(settings),
    remapUsers: usersOf(settings['userns-remap']),
    proxies: proxiesOf(settings.proxies ?? {}),
    log: logOf(settings),
    containers: containersOf(settings),
    labels: labels.length === 0 ? undefined : pairsOf(labels),
    genericResources: settings['node-generic-resources'],
    addressPools: settings['default-address-pools'],
    dns,
    dnsSearch: settings['dns-search'],
    dnsOptions: settings['dns-opts'],
  };
  return {
    agent: withoutUnset(agent) ?? {},
    left: [
      ...unknown.map((name) => `${name}: ${elsewhere[name] ?? 'no equivalent setting'}`),
      ...ranges.map((range) => `insecure-registries: ${range}: list each registry by name`),
      ...hosts
        .filter((host) => !own.includes(host))
        .map((host) => `hosts: ${host}: add unix:///run/docker.sock after removing Docker from this host`),
    ],
  };
}

/** The fields that are set; undefined if there are none. */
function withoutUnset(fields: object): object | undefined {
  const entries = Object.entries(fields).filter(([, value]) => value !== undefined);
  return entries.length === 0 ? undefined : Object.fromEntries(entries);
}

function isRange(registry: string): boolean {
  return /^[^/]+\/\d+$/.test(registry);
}

/** Converts Docker's `userns-remap` setting. For `default`, Docker created the user dockremap, whose subordinate IDs are still reserved. */
function usersOf(name: string | undefined): string | undefined {
  if (name === undefined || name === '') return undefined;
  return name === 'default' ? 'dockremap' : name;
}

function tlsOf({ tlscacert, tlscert, tlskey }: Daemon): object | undefined {
  if (tlscacert === undefined || tlscert === undefined || tlskey === undefined) return undefined;
  return { caFile: tlscacert, certificateFile: tlscert, keyFile: tlskey };
}

function proxiesOf(proxies: Readonly<Record<string, string>>): object | undefined {
  const entries = Object.entries(proxies).map(([name, value]) => [name.replace(/-proxy$/, ''), value]);
  return entries.length === 0 ? undefined : Object.fromEntries(entries);
}

function containersOf({ init, 'default-shm-size': size, 'default-ulimits': limits }: Daemon): object | undefined {
  const shmSizeBytes = size === undefined ? undefined : parseSize(String(size));
  if (size !== undefined && !shmSizeBytes) throw new AppError('invalid', `default-shm-size: invalid size "${size}"`);
  const ulimits = Object.entries(limits ?? {}).map(([name, { Soft: soft, Hard: hard }]) => [name, { soft, hard }]);
  return withoutUnset({ init, shmSizeBytes, ulimits: withoutUnset(Object.fromEntries(ulimits)) });
}

function logOf(settings: Daemon): object | undefined {
  const [driver, options] = [settings['log-driver'], settings['log-opts']];
  if (driver === undefined && options === undefined) return undefined;
  // Without `log-driver`, the options are meant for json-file, Docker's default driver.
  return withoutUnset({ driver: driver ?? 'json-file', options });
}

/** Docker's mirrors serve only pulls from Docker Hub. A short name still refers to Docker Hub, which gets the pushes and the logins. */
function registriesOf(settings: Daemon): object | undefined {
  const insecure = (settings['insecure-registries'] ?? []).filter((name) => !isRange(name)).map(canonicalRegistry);
  const registries: Record<string, object> = Object.fromEntries(insecure.map((name) => [name, { insecure: true }]));
  const mirrors = settings['registry-mirrors'] ?? [];
  if (mirrors.length > 0) registries[dockerHub.name] = { ...registries[dockerHub.name], mirrors };
  return withoutUnset(registries);
}

export function importDockerCommand({ io }: Context): Command {
  return new Command('import-docker')
    .description("Convert Docker's daemon.json to agent.yaml and print it")
    .argument('<file>', 'usually /etc/docker/daemon.json')
    .action((file: string) => {
      const { agent, left } = convertDaemon(readDaemon(resolve(io.cwd, file)));
      io.stdout.write(stringify(agent));
      for (const line of left) note(io, `left out: ${line}`);
    });
}

function readDaemon(path: string): Daemon {
  const text = readNamed(path).toString();
  try {
    return daemon.parse(JSON.parse(text));
  } catch (error) {
    if (!(error instanceof z.ZodError)) {
      throw new AppError('invalid', `cannot read ${path}: ${error instanceof Error ? error.message : 'broken'}`, error);
    }
    const [issue] = error.issues;
    throw new AppError('invalid', `${path}: ${issue?.path.join('.') ?? ''}: ${issue?.message ?? 'wrong type'}`, error);
  }
}
