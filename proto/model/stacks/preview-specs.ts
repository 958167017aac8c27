/** Makes the specs of a preview from the original's. The leader checks the result in manager/previews/isolation.ts. */
import type { Mount } from '../../gen/tallship/v1/Mount.ts';
import type { NetworkSpec } from '../../gen/tallship/v1/NetworkSpec.ts';
import type { PreviewSettings } from '../../gen/tallship/v1/PreviewSettings.ts';
import type { ServiceSpec } from '../../gen/tallship/v1/ServiceSpec.ts';
import { managedPathOf } from '../images/content.ts';
import { domainLabel, withDomainPort } from '../routes/domain-labels.ts';
import { formatRoute } from '../routes/domain-name.ts';
import { pickLabels } from '../labels/check.ts';
import { entriesOf, formatPerRoute } from '../labels/per-route.ts';
import { label, readLabel } from '../labels/table.ts';
import { hostKeyOf } from './copy-directories.ts';
import { nameInPreview, outboundNetworkOf, previewHostOf, previewStackOf } from './preview-names.ts';
import { portOfSpec } from '../routes/routes.ts';
import { optionsOf } from '../services/service-options.ts';
import { StackCopy } from './stack-copy.ts';
import type { StackSpecs } from './stack-plan.ts';
import { stackLabel } from './stack.ts';

export interface PreviewOptions {
  readonly settings: PreviewSettings;
  /** The secret whose password protects the routes that have no password in the original. Undefined for a public preview. */
  readonly passwordSecret: string | undefined;
  /** The directory in which nodes keep the data of projects; see `ContentHost`. It is needed only if a service binds a host path. */
  readonly projectsDirectory: string;
}

export interface PreviewSpecs extends StackSpecs {
  readonly warnings: readonly string[];
}

const overlay = { driver: 'overlay', driverOptions: {}, internal: false, attachable: false, subnets: [], ipv6: false };

/**
 * Derives the specs of a preview from those of the original stack. Mounts of the project's files are left unchanged, because the file
 * planner handles them.
 */
export function previewSpecs(specs: StackSpecs, options: PreviewOptions): PreviewSpecs {
  const { original, name, allowsOutbound } = options.settings;
  const stack = previewStackOf(original, name);
  const nameOf = (own: string): string => nameInPreview(original, stack, own);
  const placeDirectory = (mount: Mount, root: string): Mount => ownDirectory(mount, root, stack, options);
  const copier = new StackCopy({ stack: original, name: stack, nameOf, placeDirectory }, []);
  const kept = specs.services.filter((spec) => optionsOf(spec).schedule === undefined);
  const networks = withExternalNetworks(specs.networks, kept);
  const services = kept.map((spec) => ({ ...spec, labels: pickLabels(spec.labels, isKeptLabel) }));
  const copy = copier.objectsOf({ ...specs, services, networks, stoppedServices: [], dependencies: [] });
  const hosts = kept.flatMap((spec) => optionsOf(spec).domain?.routes.map(({ host }) => host) ?? []);
  const renameSecret = (secret: string): string =>
    specs.secrets.some((one) => one.name === secret) ? nameOf(secret) : secret;
  const open = new Set(copy.networks.flatMap((spec) => (allowsOutbound && !spec.internal ? spec.name : [])));
  const outbound = { ...overlay, name: outboundNetworkOf(stack), labels: { [stackLabel]: stack } };
  const originals = new Map(kept.map((spec) => [nameOf(spec.name), spec]));
  return {
    services: copy.services.map((spec) => {
      const routes = routeLabels(originals.get(spec.name) ?? spec, hosts, renameSecret, options);
      const isOpen = spec.task.networks.some(({ network }) => open.has(network));
      return confine({ ...spec, labels: { ...spec.labels, ...routes } }, isOpen ? outbound : undefined);
    }),
    networks: [...copy.networks.map((spec) => ({ ...spec, internal: true })), ...(open.size > 0 ? [outbound] : [])],
    secrets: copy.secrets,
    configs: copy.configs,
    warnings: [
      ...copier.warnings,
      ...kept.flatMap((spec) => (isPrivileged(spec) ? `service ${nameOf(spec.name)} is not privileged` : [])),
      ...specs.services.flatMap((spec) => (kept.includes(spec) ? [] : `the scheduled job ${spec.name} is left out`)),
    ],
  };
}

/** Whether a service's containers could open the node's disks, because they are privileged or have device cgroup rules. */
export function isPrivileged({ task: { container } }: ServiceSpec): boolean {
  const hooks = [...container.preStart, ...container.postStart, ...container.preStop];
  return container.deviceCgroupRules.length > 0 || [container, ...hooks].some(({ privileged }) => privileged);
}

function isKeptLabel(key: string): boolean {
  return !key.startsWith(domainLabel) && !key.startsWith(label.serviceBackup.key);
}

/**
 * Adds an empty overlay network for each external network that the services use, so that the preview does not share that network with the
 * original.
 */
function withExternalNetworks(declared: readonly NetworkSpec[], services: readonly ServiceSpec[]): NetworkSpec[] {
  const used = new Set(services.flatMap(({ task }) => task.networks.map(({ network }) => network)));
  const external = [...used].filter((name) => name !== 'none' && !declared.some((spec) => spec.name === name));
  return [...declared, ...external.map((name) => ({ ...overlay, name, labels: {} }))];
}

/**
 * Redirects a bind of a host directory to a directory of the preview's own project. The nodes delete no other path when the preview is
 * removed.
 */
function ownDirectory(mount: Mount, root: string, stack: string, { projectsDirectory }: PreviewOptions): Mount {
  const key = hostKeyOf(stack, mount.source);
  const dataRoot = managedPathOf(projectsDirectory, hostKeyOf(stack, root));
  const project = { key, dataRoot, digest: '', nodeId: '', seedOnly: true, replaces: [] };
  return { ...mount, source: managedPathOf(projectsDirectory, key), createHostPath: true, project };
}

function confine(spec: ServiceSpec, outbound: NetworkSpec | undefined): ServiceSpec {
  const { task } = spec;
  const { container } = task;
  const noBackup = { [label.backup.key]: 'false' };
  // Give every volume the preview's stack label, so that removing the preview also finds its copy of a volume that the original only
  // borrows.
  const ownLabels = { ...noBackup, ...pickLabels(spec.labels, (key) => key === stackLabel) };
  const mounts = container.mounts.map((mount) =>
    mount.type === 'VOLUME' && mount.source !== ''
      ? { ...mount, volumeLabels: { ...mount.volumeLabels, ...ownLabels } }
      : mount,
  );
  const unprivileged = (hooks: typeof container.preStart): typeof hooks =>
    hooks.map((hook) => ({ ...hook, privileged: false }));
  const attachment = { aliases: [], driverOptions: {}, ipv4: '', ipv6: '', links: {}, mac: '', gatewayPriority: 0 };
  return {
    ...spec,
    labels: { ...spec.labels, ...noBackup },
    task: {
      ...task,
      networks: outbound ? [...task.networks, { ...attachment, network: outbound.name }] : task.networks,
      container: {
        ...container,
        mounts,
        labels: pickLabels(container.labels, (key) => isKeptLabel(key) && key !== label.containerName.key),
        privileged: false,
        deviceCgroupRules: [],
        preStart: unprivileged(container.preStart),
        postStart: unprivileged(container.postStart),
        preStop: unprivileged(container.preStop),
      },
    },
  };
}

/**
 * The labels that serve the original's routes under the preview's domains, without redirects and canaries. The original's passwords stay in
 * force.
 */
function routeLabels(
  spec: ServiceSpec,
  hosts: readonly string[],
  renameSecret: (name: string) => string,
  { settings, passwordSecret }: PreviewOptions,
): Record<string, string> {
  const domains = readLabel(spec.labels, label.domain) ?? [];
  if (domains.length === 0) return {};
  const moved = <Route extends { readonly host: string }>(route: Route): Route => ({
    ...route,
    host: route.host && previewHostOf(route.host, hosts, settings.name),
  });
  const isCopied = (key: string): boolean =>
    key.startsWith(domainLabel) && ![label.redirect, label.canary].some((one) => key.startsWith(one.key));
  // State the port explicitly, because the original may infer it from a published port, which the preview lacks.
  const labels = pickLabels(withDomainPort(spec.labels, portOfSpec(spec)), isCopied);
  labels[domainLabel] = domains.map(moved).map(formatRoute).join(', ');
  for (const { key } of [label.port, label.protocol, label.visitors]) {
    const rename = (entry: string): string =>
      entry.replace(/^(?:https?:\/\/)?([^/=]+)(?=.*=)/i, (_, host: string) => moved({ host: host.toLowerCase() }).host);
    if (labels[key] !== undefined) labels[key] = entriesOf(labels[key]).map(rename).join(', ');
  }
  const own = (readLabel(spec.labels, label.password) ?? []).map((entry) => ({
    ...moved(entry),
    value: entry.value === '' ? passwordSecret : renameSecret(entry.value),
  }));
  const hasDefault = own.some((entry) => formatRoute(entry) === '');
  const passwords = hasDefault || !passwordSecret ? own : [{ host: '', path: '', value: passwordSecret }, ...own];
  if (passwords.length > 0) labels[label.password.key] = formatPerRoute(passwords, (secret) => secret ?? 'none');
  return labels;
}
