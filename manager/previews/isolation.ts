/** The rules that isolate a preview from the original stack, the hosts and the outside network. The checks have no side effects. */
import type { Mount } from '../../proto/gen/tallship/v1/Mount.ts';
import type { NetworkSpec } from '../../proto/gen/tallship/v1/NetworkSpec.ts';
import type { PreviewSettings } from '../../proto/gen/tallship/v1/PreviewSettings.ts';
import type { ServiceSpec } from '../../proto/gen/tallship/v1/ServiceSpec.ts';
import { isWithin, managedPathOf } from '../../proto/model/images/content.ts';
import { isDockerSocket } from '../../proto/model/containers/docker-socket.ts';
import { formatRoute } from '../../proto/model/routes/domain-name.ts';
import { normalizeSource, optionsOf, type Service } from '../../proto/model/index.ts';
import { label, readLabel, stackOfLabels } from '../../proto/model/labels/table.ts';
import { isPrivileged } from '../../proto/model/stacks/preview-specs.ts';
import { isPreviewHost, previewStackOf } from '../../proto/model/stacks/preview-names.ts';
import { isSocketPath, routingLabel } from '../../proto/model/stacks/stack-copy.ts';
import { stackOf } from '../../proto/model/stacks/stack.ts';
import { projectsDirectories, type Transaction, type View } from '../store/index.ts';
import { existingEntries, stacksOfVolume } from '../volumes/index.ts';

export interface IsolationContext {
  readonly view: View;
  readonly settings: PreviewSettings;
  /** Looks up a network by the name or ID with which the service spec refers to it. */
  readonly networkOf: (reference: string) => NetworkSpec | undefined;
}

/** Reports the services that break the isolation of a preview. `written` are the services in their state at the end of the transaction. */
export function isolationErrors(tx: Transaction, written: readonly Service[]): string[] {
  const { view } = tx;
  return written.flatMap(({ id, spec, removing }) => {
    if (removing) return [];
    const stack = stackOfLabels(spec.labels) ?? '';
    const before = stackOfLabels(view.get('SERVICE', id)?.spec.labels ?? spec.labels) ?? '';
    if (before !== stack && tx.get('STACK', before)?.preview)
      return `service ${spec.name} cannot leave the preview ${before}`;
    const preview = tx.get('STACK', stack)?.preview;
    if (preview === undefined) return [];
    if (preview.isRemoving) return `the preview ${stack} is being removed`;
    const networkOf = (reference: string): NetworkSpec | undefined => tx.get('NETWORK', reference)?.spec;
    return isolationProblems(spec, { view, settings: preview.settings, networkOf });
  });
}

export function isolationProblems(spec: ServiceSpec, context: IsolationContext): string[] {
  const stack = previewStackOf(context.settings.original, context.settings.name);
  const forbidden = [
    ...hostAccess(spec, stack, context.view),
    ...spec.task.container.mounts.flatMap((mount) => forbiddenMount(mount, stack, context.view) ?? []),
    ...forbiddenNetworks(spec, stack, context),
    ...forbiddenOptions(spec, context.settings),
  ];
  return forbidden.map((what) => `service ${spec.name} is part of a preview, which cannot have ${what}`);
}

function hostAccess(spec: ServiceSpec, stack: string, view: View): string[] {
  const { devices, networkMode, pidMode, ipcMode, volumesFrom } = spec.task.container;
  const modes = [networkMode, pidMode, ipcMode];
  const joined = [
    ...modes.flatMap((mode) => /^service:(.*)/.exec(mode)?.[1] ?? []),
    ...volumesFrom.map((entry) => entry.replace(/:r[ow]$/, '')),
  ];
  const isOwn = (name: string): boolean => {
    const other = view.byName('SERVICE', name);
    return other ? stackOf(other.spec) === stack : name.startsWith(`${stack}_`);
  };
  return [
    ...(spec.ports.length > 0 ? ['published ports'] : []),
    ...(devices.length > 0 || isPrivileged(spec) ? ['devices or privileged containers'] : []),
    ...(modes.includes('host') ? ["the host's namespaces"] : []),
    ...joined.flatMap((name) => (isOwn(name) ? [] : `access to service ${name}`)),
  ];
}

function forbiddenMount(mount: Mount, stack: string, view: View): string | undefined {
  if (mount.type === 'BIND') return isAllowedBind(mount, stack, view) ? undefined : `the host's ${mount.source}`;
  if (mount.type !== 'VOLUME') return undefined;
  const { source, volumeDriver, volumeOptions, volumeLabels: labels } = mount;
  const hasOptions = Object.keys(volumeOptions).length > 0 && volumeOptions['type'] !== 'tmpfs';
  if (hasOptions || /bind/.test(volumeOptions['o'] ?? '') || !['', 'local'].includes(volumeDriver))
    return `driver options for volume ${source}`;
  if (readLabel(labels, label.copies) > 1) return `the label ${label.copies.key}`;
  if (source === '') return undefined;
  // A preview may use only volumes with its own name prefix and stack label. It must not take over a volume that a user created, because
  // its expiry deletes all its volumes.
  const isOwn =
    source.startsWith(`${stack}_`) &&
    stackOf({ labels }) === stack &&
    stacksOfVolume(view, source).every((owner) => owner === stack) &&
    existingEntries(view, source).every((entry) => entry.stack !== undefined);
  return isOwn ? undefined : `volume ${source}, which is not its own`;
}

function isAllowedBind({ source, readOnly, project }: Mount, stack: string, view: View): boolean {
  const path = normalizeSource(source);
  if (project === undefined) return readOnly && !isDockerSocket(path) && !isSocketPath(path);
  const isManagedIn = (directory: string): boolean =>
    path === managedPathOf(directory, project.key) &&
    (project.dataRoot === '' || isWithin(normalizeSource(project.dataRoot), managedPathOf(directory, stack)));
  return projectsDirectories(view).some(isManagedIn) && isWithin(project.key, stack) && project.nodeId === '';
}

function forbiddenNetworks({ task }: ServiceSpec, stack: string, { settings, networkOf }: IsolationContext): string[] {
  const outbound = 'outbound traffic without --allow-outbound';
  // Forbid a service without a network, because its containers would be on the node's default bridge.
  if (task.networks.length === 0 && task.container.networkMode === '') return ['a service without a network'];
  return task.networks.flatMap(({ network }) => {
    const spec = networkOf(network);
    if (spec?.driver === 'none') return [];
    if (spec === undefined || stackOf(spec) !== stack || !['', 'overlay'].includes(spec.driver))
      return `network ${spec?.name ?? network}, which is not an overlay of its own`;
    return spec.internal || settings.allowsOutbound ? [] : `${outbound}, as on network ${spec.name}`;
  });
}

function forbiddenOptions(spec: ServiceSpec, { name, isPublic }: PreviewSettings): string[] {
  const { schedule, autoscale, oneOff, domain } = optionsOf(spec);
  const keys = Object.keys({ ...spec.labels, ...spec.task.container.labels });
  const routes = (domain?.routes ?? []).flatMap((route) => {
    if (!isPreviewHost(route.host, name)) return `the domain ${route.host}, whose first label does not end in ${name}`;
    const isOpen = !isPublic && route.passwordSecret === undefined && route.redirectTo === undefined;
    return isOpen ? `the route ${formatRoute(route)} without a password, unless it is deployed with --no-password` : [];
  });
  return [
    ...(schedule ? ['a schedule'] : []),
    ...(autoscale ? ['autoscaling'] : []),
    ...(!oneOff && readLabel(spec.labels, label.serviceBackup)
      ? [`backups; keep ${label.serviceBackup.key}=false`]
      : []),
    ...(keys.some((key) => routingLabel.test(key)) ? ['labels for Traefik or Caddy'] : []),
    ...routes,
  ];
}
