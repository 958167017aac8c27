/** The defaults for a service with a domain: the port that its image exposes, and the update order start-first. */
import type { ServiceSpec } from '../../../proto/gen/tallship/v1/ServiceSpec.ts';
import { writableMountsOf } from '../../../proto/model/data/data-mounts.ts';
import { domainPortLabel, withDomainPort } from '../../../proto/model/routes/domain-labels.ts';
import { hostPortsOf, isJob, normalizeSource, optionsOf } from '../../../proto/model/index.ts';
import { isFenced } from '../../../proto/model/cluster/outage.ts';
import { declaredPorts, portOfSpec, tcpPortsOf } from '../../../proto/model/routes/routes.ts';
import { imageLabel } from '../../../proto/model/stacks/stack.ts';
import { AppError, toAppError } from '../../../proto/rpc/error.ts';
import { portsAt } from '../../../proto/model/network/port-range.ts';
import { ifFound } from '../../base/if-found.ts';
import { note } from '../../base/io.ts';
import type { Context } from '../../context.ts';
import { isSameRepository } from './failed-lookup.ts';
import { queryImage, type PinFlags } from './pin-image.ts';

export interface ImageConfig {
  readonly ExposedPorts?: Readonly<Record<string, unknown>> | null;
  readonly Volumes?: Readonly<Record<string, unknown>> | null;
}

export interface DomainDefaults extends PinFlags {
  /** The update and rollback policies for which the user gave no `order`. */
  readonly unordered: readonly ('update' | 'rollback')[];
  /** The currently deployed spec, which supplies the port and the update order if the image cannot be read. */
  readonly deployed?: ServiceSpec | undefined;
  /** Whether the image has not been built yet, as may happen in a dry run. */
  readonly isUnbuilt?: boolean;
}

/** Fills in the domain's port and the update order of a spec, in place. Call this after the spec's image has been resolved. */
export async function applyDomainDefaults(context: Context, spec: ServiceSpec, options: DomainDefaults): Promise<void> {
  if (optionsOf(spec).domain === undefined || isJob(spec.mode)) return;
  warnOfPublishedPort(context, spec);
  const lacksPort = portOfSpec(spec) === undefined && declaredPorts(spec).length === 0;
  const unordered = canRunTwice(spec, []) ? options.unordered : [];
  if (!lacksPort && unordered.length === 0) return;
  const image = await readImage(context, spec, options).catch((error: unknown) => {
    if (context.io.signal.aborted) throw error;
    return toAppError(error);
  });
  if (image instanceof AppError)
    return applyWithoutImage(context, spec, { ...options, unordered, lacksPort }, image.message);
  if (lacksPort) spec.labels = withDomainPort(spec.labels, onlyPort(spec, image));
  if (!canRunTwice(spec, Object.keys(image.Volumes ?? {}))) return;
  for (const policy of unordered.flatMap((name) => spec[name] ?? [])) policy.order = 'START_FIRST';
}

/**
 * Warns if the domain's port is a published port rather than a container port. This is not an error, because the container may listen on
 * that port too.
 */
function warnOfPublishedPort({ io }: Context, spec: ServiceSpec): void {
  const port = portOfSpec(spec);
  const mapping = portsAt(spec.ports, port ?? -1).find(({ protocol }) => protocol === 'TCP');
  if (mapping === undefined || declaredPorts(spec).includes(mapping.publishedPort)) return;
  note(
    io,
    `warning: service ${spec.name}: ${domainPortLabel} is the published port ${port}; the container's is ${mapping.targetPort}`,
  );
}

/** Whether an old and a new task can run side by side. `volumes` are the paths that the image declares. */
export function canRunTwice(spec: ServiceSpec, volumes: readonly string[]): boolean {
  const { name, labels, task } = spec;
  const { mounts, volumesFrom, devices } = task.container;
  const { disposable, disposableMounts } = optionsOf(spec);
  const anonymous = [
    ...mounts.filter(({ type, source }) => type === 'VOLUME' && source === '').map(({ target }) => target),
    ...volumes.filter((path) => !mounts.some(({ target }) => normalizeSource(target) === normalizeSource(path))),
  ];
  const written = writableMountsOf({ serviceId: '', serviceName: name, labels, slot: 1, spec: task });
  const hasData =
    written.some(({ access }) => access !== 'shared') ||
    volumesFrom.some((entry) => !entry.endsWith(':ro')) ||
    (!disposable && anonymous.some((path) => !disposableMounts.includes(normalizeSource(path))));
  const holdsOneOfAKind =
    hostPortsOf({ spec }).some(({ publishedPort }) => publishedPort !== 0) ||
    task.networks.some(({ ipv4, ipv6, mac }) => ipv4 + ipv6 + mac !== '') ||
    devices.length + task.reservations.generic.length > 0;
  return !hasData && !holdsOneOfAKind && !isFenced(spec);
}

async function readImage(context: Context, { task }: ServiceSpec, { resolveImage }: PinFlags): Promise<ImageConfig> {
  const { image, labels } = task.container;
  const engine = await context.engine();
  const local = await ifFound(
    engine.json<{ Config: ImageConfig }>('GET', `/images/${labels[imageLabel] ?? image}/json`),
  );
  if (local !== undefined) return local.Config;
  if (imageLabel in labels) throw new AppError('notFound', 'it was built on another node');
  if (!resolveImage) throw new AppError('notFound', 'it is not on this node, and the registry is not to be asked');
  const { Config } = await queryImage<{ Config?: ImageConfig }>(context, image, '?config=1');
  if (Config === undefined) throw new AppError('unsupported', 'this node must be upgraded');
  return Config;
}

/**
 * Fills in the defaults for an image that cannot be read. A deployed service keeps its update orders, so that its visitors get no errors
 * during the update. It keeps its port only for an image of the same repository.
 */
function applyWithoutImage(
  { io }: Context,
  spec: ServiceSpec,
  { deployed, unordered, isUnbuilt = false, lacksPort }: DomainDefaults & { readonly lacksPort: boolean },
  reason: string,
): void {
  const { name, task } = spec;
  const served = deployed && optionsOf(deployed).domain !== undefined ? deployed : undefined;
  if (served === undefined && !isUnbuilt)
    note(
      io,
      `warning: service ${name}: its domain gets no port or update order from image ${task.container.image}: ${reason}`,
    );
  for (const key of unordered) {
    const policy = spec[key];
    const startsFirst = served === undefined ? isUnbuilt : served[key]?.order === 'START_FIRST';
    if (policy !== undefined && startsFirst) policy.order = 'START_FIRST';
  }
  if (!lacksPort) return;
  const isSame = served !== undefined && isSameRepository(served.task.container.image, task.container.image);
  const port = isSame ? (portOfSpec(served) ?? declaredPorts(served)[0]) : undefined;
  if (port === undefined && isUnbuilt)
    note(io, `note: service ${name}: its image is not built yet, so the plan assumes that it exposes port 80`);
  spec.labels = withDomainPort(spec.labels, port ?? (isUnbuilt ? 80 : onlyPort(spec, undefined)));
}

function onlyPort({ name }: ServiceSpec, image: ImageConfig | undefined): number {
  const ports = [...new Set(tcpPortsOf(Object.keys(image?.ExposedPorts ?? {})))];
  const [port] = ports;
  if (port !== undefined && ports.length === 1) return port;
  const found = ports.length === 0 ? 'exposes no TCP port' : `exposes the ports ${ports.join(', ')}`;
  const cause = image === undefined ? 'its image cannot be read' : `its image ${found}`;
  throw new AppError(
    'invalid',
    `service ${name}: ${cause}; set the label ${domainPortLabel} to the port on which it serves HTTP`,
  );
}
