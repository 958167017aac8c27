/** Says how a project will differ from what runs under Docker. The functions have no side effects. */
import { dirname } from 'node:path/posix';
import { listSome } from '../../../../proto/base/text/list-some.ts';
import type { ServiceSpec } from '../../../../proto/gen/tallship/v1/ServiceSpec.ts';
import { volumeOptionsOf } from '../../../../proto/model/data/replication-options.ts';
import { isWithin } from '../../../../proto/model/images/content.ts';
import { isEqual, isJob } from '../../../../proto/model/index.ts';
import { label } from '../../../../proto/model/labels/table.ts';
import type { StackSpecs } from '../../../../proto/model/stacks/stack-plan.ts';
import { formatPorts, publishes } from '../../../../proto/model/network/port-range.ts';
import type { Project } from '../../../compose/project.ts';
import { withoutDigest, withTag } from '../../image/names.ts';
import { hostPortsOf, nameOf, type DockerContainer, type DockerProject } from './docker-types.ts';
import type { RunningImages } from './images.ts';
import { containersOf, imageOf, keyOfService } from './origins.ts';
import type { PlacedItem } from './placement.ts';

const namesMax = 4;
/** Programs through which visitors reach a project without a published port. */
const tunnelImage = /(^|\/)(cloudflared|tailscale|tsdproxy|ngrok|frpc|newt|rathole|netbird|zerotier|wireguard)([:@]|$)/;
/** Files in a container that nobody expects to outlive it. */
const transient =
  /^\/(tmp|run|dev|(usr\/)?sbin\/docker-init|var\/(tmp|run|lock|cache|log))(\/|$)|\/(__pycache__|\.cache|\.npm)(\/|$)|(\.pid|\.sock|_history)$/;

/** Compares each service, as the Compose file has it, with its containers. */
export function describeServices(
  docker: DockerProject,
  project: Project,
  written: readonly ServiceSpec[],
  images: RunningImages,
): string[] {
  return written.flatMap((spec) => {
    const key = keyOfService(spec);
    const containers = containersOf(docker, spec);
    const [first] = containers;
    if (first === undefined)
      return spec.replicas === 0 ? [] : [`${key} has no container under Docker, and is deployed too`];
    const { image } = spec.task.container;
    const running = images.get(spec.name)?.name ?? image;
    const variables = changedVariables(docker, spec, first);
    const ports = hostPortsOf(first).filter((port) => !spec.ports.some((one) => publishes(one, port)));
    const repeats = !isJob(spec.mode) && spec.task.restart.condition === 'RESTART_ANY' && first.State.ExitCode === 0;
    return [
      withTag(running) !== withTag(withoutDigest(image)) &&
        `${key} keeps running ${running}; the next deploy changes that to ${image}, as the Compose file says`,
      variables.length > 0 &&
        `${key} gets other values than its container has for ${listSome(variables, namesMax)}; check that your .env file is current`,
      ...changedKeys(docker, spec, first).map(
        (name) => `${key} gets another ${name} than its container has; check that you have all its Compose files`,
      ),
      ports.length > 0 && `${key} no longer publishes port ${ports.join(', ')}, which the Compose file lacks`,
      containers.length > spec.replicas &&
        `${key} keeps its ${containers.length} replicas until the next deploy; to keep them longer, set deploy.replicas`,
      containers.every(({ State }) => !State.Running) &&
        !hasCompleted(docker, project, spec) &&
        `${key} has exited under Docker, and runs again${repeats ? ' after each exit, unless you give it restart: "no"' : ''}`,
    ].filter((line) => line !== false);
  });
}

/** Whether the service is a job that has already done its work on the imported data. */
export function hasCompleted(docker: DockerProject, { services }: Project, spec: ServiceSpec): boolean {
  const isAwaited = services
    .flatMap(({ dependsOn }) => dependsOn)
    .some(({ service, condition }) => service === spec.name && condition === 'completed');
  const states = containersOf(docker, spec).map(({ State }) => State);
  const isDone = states.every(
    ({ Running, ExitCode, StartedAt }) => !Running && ExitCode === 0 && !StartedAt.startsWith('0001-'),
  );
  return (isJob(spec.mode) || isAwaited) && !(label.schedule.key in spec.labels) && states.length > 0 && isDone;
}

function changedKeys(docker: DockerProject, { task }: ServiceSpec, container: DockerContainer): string[] {
  const { command, args, user } = task.container;
  const image = imageOf(docker, container)?.Config;
  const { Entrypoint, Cmd, User = '' } = container.Config;
  const after = command.length > 0 ? [command, args] : [image?.Entrypoint, args.length > 0 ? args : image?.Cmd];
  const isSame = isEqual([Entrypoint, Cmd].flat().filter(Boolean), after.flat().filter(Boolean));
  return [...(isSame ? [] : ['command']), ...(User === (user || (image?.User ?? '')) ? [] : ['user'])];
}

function changedVariables(docker: DockerProject, { task }: ServiceSpec, container: DockerContainer): string[] {
  const parse = (entries: readonly string[]): Map<string, string> =>
    new Map(entries.filter((entry) => entry.includes('=')).map((entry) => [entry.replace(/=.*/s, ''), entry]));
  const before = parse(container.Config.Env ?? []);
  const after = parse([...(imageOf(docker, container)?.Config?.Env ?? []), ...task.container.env]);
  return [...new Set([...before.keys(), ...after.keys()])].filter(
    (name) => before.get(name) !== after.get(name) && after.get(name)?.includes('secret://') !== true,
  );
}

/** Names the files that a container has written outside of its mounts. `changed` also lists the directories above those files. */
export function describeOwnFiles(container: DockerContainer, changed: readonly string[]): string[] {
  const parents = new Set(changed.map((path) => dirname(path)));
  const isMountPoint = (path: string): boolean =>
    container.Mounts.some(({ Destination }) => isWithin(Destination, path));
  const files = changed.filter((path) => !parents.has(path) && !transient.test(path) && !isMountPoint(path)).toSorted();
  if (files.length === 0) return [];
  return [
    `${nameOf(container)} has written files outside of its volumes, which are not copied: ${listSome(files, namesMax)}`,
  ];
}

export function describeImages(images: RunningImages): string[] {
  return [...images.values()]
    .filter(({ digest, isBuilt }) => digest === undefined && !isBuilt)
    .map((one) =>
      one.isNamedByHand
        ? `image ${one.name} is loaded on the present nodes; a node that you add later needs \`tsctl image load\``
        : `the cluster cannot pull image ${one.name}, and keeps it only for this stack; until it can, deploy with --no-resolve-image`,
    );
}

export function describePorts(specs: readonly ServiceSpec[], nodeCount: number): string[] {
  const ports = specs
    .flatMap((spec) => spec.ports)
    .filter(({ mode, publishedPort }) => mode === 'INGRESS' && publishedPort);
  const names = [
    ...new Set(ports.map((port) => `${port.hostIp && `${port.hostIp}:`}${formatPorts(port, 'publishedPort')}`)),
  ];
  return names.length === 0 || nodeCount === 1
    ? []
    : [`published ports open on every node: ${listSome(names, 2 * namesMax)}`];
}

export function describeItems(items: readonly PlacedItem[]): string[] {
  return items.flatMap(({ name, action, node, isFile, isAbsolute, isWritten, labels }) => {
    const { hostname } = node.description;
    if (action === 'inPlace')
      return `the stack writes to ${name} itself, so Docker keeps no copy from before; back it up first`;
    if (action === 'copy' && isAbsolute && !isWritten)
      return `${name} is copied once, to ${hostname} only, and does not follow later changes`;
    if (isFile && isWritten && !isAbsolute)
      return `${name} is writable, and so ties its services to ${hostname}; add :ro if they only read it`;
    return volumeOptionsOf(labels).copies > 1
      ? `${name} is replicated after the import, which restarts its services once`
      : [];
  });
}

/** The services that clients can reach without an ingress port or a domain, and so before the import has finished. */
export function exposedServices({ services, networks }: Pick<StackSpecs, 'services' | 'networks'>): ServiceSpec[] {
  const own = networks.filter(({ driver }) => ['', 'overlay', 'bridge'].includes(driver)).map(({ name }) => name);
  return services.filter(
    ({ ports, task }) =>
      ports.some(({ mode }) => mode === 'HOST') ||
      tunnelImage.test(task.container.image) ||
      task.networks.some(({ network }) => ![...own, 'none'].includes(network)),
  );
}
