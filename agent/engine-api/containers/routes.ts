import { v1LimitWarnings } from '../../../proto/model/containers/cgroup-limits.ts';
import { securityOptionWarnings } from '../../../proto/model/containers/ignored-security-options.ts';
import { checkLabels } from '../../../proto/model/labels/check.ts';
import { AppError } from '../../../proto/rpc/error.ts';
import { layerOf, type Container, type Limits, type StopOptions } from '../../runtime/index.ts';
import { defined, isEmpty } from '../defined.ts';
import { runtimeNames, type ApiContext } from '../context.ts';
import type { Exchange } from '../http/exchange.ts';
import { Prune, pruneRoutes } from '../prune.ts';
import { bindRoutes, type Routes } from '../http/bind-routes.ts';
import { object } from '../schema.ts';
import { atLeast } from '../version.ts';
import { pruneVolumes } from '../volumes.ts';
import { archiveRoutes } from './archive.ts';
import { attachRoutes } from './attach.ts';
import { availableLimits } from './available-limits.ts';
import { checkClusterVolumes } from './cluster-volumes.ts';
import { isOwnedByTask, requireRenamable, requireStandalone, runContainerCommand } from './commands.ts';
import { execRoutes, sizeOf } from './exec.ts';
import { checkRestartPolicy, toContainerConfig, toLimits } from './from-request.ts';
import { showContainer } from './inspect.ts';
import { layerSizes, listContainers } from './list.ts';
import { withLinkedContainers } from './linked-containers.ts';
import { restartPolicy } from '../mapping/host-config.ts';
import { key } from '../mapping/mapping.ts';
import { word } from '../mapping/values.ts';
import { anyScope, ownContainer } from '../scope-rules.ts';
import { isRunning } from './show.ts';
import { streamStats } from './stats.ts';

/** The routes under `/containers` and `/exec`. */
export function containerRoutes(context: ApiContext): Routes {
  const { runtime, events } = context;
  const act =
    (status: number, action: (id: string, exchange: Exchange) => Promise<void>) =>
    async (_: ApiContext, exchange: Exchange): Promise<void> => {
      await action(exchange.parameter('id'), exchange);
      exchange.send(status);
    };
  const routes = bindRoutes(context, {
    'GET /containers/json read-only': [
      anyScope,
      async (_, exchange) => exchange.send(200, await listContainers(context, exchange)),
    ],
    'POST /containers/create': create,
    ...pruneRoutes('containers', pruneStopped),
    'GET /containers/{id}/json read-only': [
      ownContainer,
      async (_, exchange) => exchange.send(200, await inspectContainer(context, exchange)),
    ],
    'GET /containers/{id}/top': top,
    'GET /containers/{id}/changes': changes,
    'GET /containers/{id}/stats read-only': [ownContainer, streamStats],
    'POST /containers/{id}/wait deployer': [ownContainer, wait],
    'POST /containers/{id}/update': update,
    'POST /containers/{id}/start': async (_, exchange) => {
      const id = exchange.parameter('id');
      const running = isRunning(runtime.get(id));
      await runContainerCommand(context, 'start', id);
      exchange.send(running ? 304 : 204);
    },
    'POST /containers/{id}/stop deployer': [
      ownContainer,
      async (_, exchange) => {
        const id = exchange.parameter('id');
        const running = isRunning(runtime.get(id));
        await runContainerCommand(context, 'stop', id, stopOptions(exchange));
        exchange.send(running ? 204 : 304);
      },
    ],
    // A Tallship extension that overrides a container's stop timeout. `tsctl compose stop -t` calls it before it asks the manager to stop
    // the task, because the manager's request would use the service's own timeout.
    'POST /containers/{id}/stop-timeout deployer': [
      ownContainer,
      act(204, async (id, exchange) => {
        const { timeoutMs } = stopOptions(exchange);
        if (timeoutMs === undefined) throw new AppError('invalid', 'the parameter t is required');
        runtime.overrideStopTimeout(id, timeoutMs, (exchange.number('valid') ?? 0) * 1000);
      }),
    ],
    'POST /containers/{id}/restart': act(204, async (id, exchange) => {
      const container = runtime.get(id);
      await runContainerCommand(context, 'restart', id, stopOptions(exchange));
      // The runtime sees the restart of a task's container only as a stop and a start.
      if (container.config.taskId) events.emitContainer(container, 'restart');
    }),
    'POST /containers/{id}/kill deployer': [
      ownContainer,
      act(204, (id, exchange) =>
        runContainerCommand(context, 'kill', id, defined({ signal: exchange.text('signal') || undefined })),
      ),
    ],
    'POST /containers/{id}/pause': act(204, (id) => runContainerCommand(context, 'pause', id)),
    'POST /containers/{id}/unpause': act(204, (id) => runContainerCommand(context, 'unpause', id)),
    'POST /containers/{id}/rename': act(204, async (id, exchange) => {
      await requireRenamable(context, runtime.get(id));
      await runtime.rename(id, exchange.text('name'));
    }),
    'POST /containers/{id}/resize deployer': [
      ownContainer,
      act(200, async (id, exchange) => {
        const size = sizeOf(exchange);
        await runtime.resize(id, size);
        events.emitContainer(runtime.get(id), 'resize', { height: String(size.rows), width: String(size.columns) });
      }),
    ],
    // The ID may contain slashes, because a link is named `container/alias`.
    'DELETE /containers/{id...}': act(204, async (id, exchange) => {
      if (exchange.flag('link'))
        throw new AppError('unsupported', 'removing a link is not supported; recreate the container without it');
      await remove(context, id, exchange);
    }),
  });
  return [...routes, ...attachRoutes(context), ...archiveRoutes(context), ...execRoutes(context)];
}

/** Reads the `signal` and `t` query parameters. `t` is the timeout in seconds, and a negative value waits indefinitely. */
function stopOptions(exchange: Exchange): StopOptions {
  const seconds = exchange.number('t');
  return defined({
    signal: exchange.text('signal') || undefined,
    timeoutMs: seconds === undefined ? undefined : seconds < 0 ? -1 : seconds * 1000,
  });
}

async function create(context: ApiContext, exchange: Exchange): Promise<void> {
  const body = await exchange.json(object);
  const request = toContainerConfig(exchange.text('name'), exchange.text('platform'), body);
  // Before API 1.40, the IPC mode defaults to `shareable`, because older clients expect that other containers can join the namespace.
  const usual = atLeast(exchange.version, '1.40') ? {} : { ipc: 'shareable' as const };
  const available = availableLimits(request.limits ?? {}, context.host.cgroupControllers);
  const config = { ...request, limits: available.limits, namespaces: { ...usual, ...request.namespaces } };
  checkRuntime(context, config.runtime ?? '');
  const remote = await checkClusterVolumes(context, config.mounts ?? [], exchange);
  const container = await context.runtime.create(withLinkedContainers(context, config));
  const lost = config.network?.mode === 'host' && !isEmpty(config.network.ports);
  const warnings = lost ? ['Published ports are discarded when using host network mode'] : [];
  warnings.push(...securityOptionWarnings(config.securityOpt ?? []));
  const ofVolumes = (config.mounts ?? []).flatMap((mount) =>
    mount.type === 'volume' ? checkLabels('volume', mount.labels ?? {}) : [],
  );
  warnings.push(...[...checkLabels('container', config.labels ?? {}), ...ofVolumes].map(({ message }) => message));
  exchange.send(201, {
    Id: container.id,
    Warnings: [...warnings, ...remote, ...available.warnings, ...limitWarnings(context, config.limits, container)],
  });
}

function limitWarnings({ host }: ApiContext, limits: Limits | undefined, { config }: Container): string[] {
  const warnings = host.cgroupVersion === '2' ? v1LimitWarnings(limits ?? {}) : [];
  if (!limits?.blkioWeight || config.limits?.blkioWeight !== undefined) return warnings;
  return [...warnings, 'Your kernel does not support Block I/O weight or the cgroup is not mounted. Weight discarded.'];
}

function checkRuntime({ host }: ApiContext, name: string): void {
  if (name === '' || runtimeNames(host).includes(name)) return;
  throw new AppError('invalid', `unknown or invalid runtime name: ${name}`);
}

export async function inspectContainer(context: ApiContext, exchange: Exchange): Promise<object> {
  const container = context.runtime.get(exchange.parameter('id'));
  const { version } = exchange;
  if (!exchange.flag('size')) return showContainer(context, container, { version });
  const own = (await layerSizes(context)).get(layerOf(container)) ?? 0;
  const all = own + (context.images.resolve(container.imageId)?.size ?? 0);
  return showContainer(context, container, { size: { own, all }, version });
}

async function top(context: ApiContext, exchange: Exchange): Promise<void> {
  const { titles, processes } = await context.runtime.top(exchange.parameter('id'), exchange.text('ps_args') || '-ef');
  context.events.emitContainer(context.runtime.get(exchange.parameter('id')), 'top');
  exchange.send(200, { Titles: titles, Processes: processes });
}

async function changes(context: ApiContext, exchange: Exchange): Promise<void> {
  const list = await context.images.diff(layerOf(context.runtime.get(exchange.parameter('id'))));
  const own = list.filter(({ path }) => !mountPlaces.has(path));
  const isParent = (folder: string): boolean => own.some(({ path }) => path.startsWith(`${folder}/`));
  // Hide `/etc` if it changed only because the runtime created mount points in it.
  const shown = own.filter(({ path, kind }) => kind !== 0 || path !== '/etc' || isParent(path));
  exchange.send(
    200,
    shown.map(({ path, kind }) => ({ Path: path, Kind: kind })),
  );
}

/** Mount points that the runtime creates if the image lacks them. `docker diff` does not list them. */
const mountPlaces = new Set(['/dev', '/proc', '/sys', '/etc/hostname', '/etc/hosts', '/etc/resolv.conf']);

const conditions = ['not-running', 'next-exit', 'removed'] as const;

/**
 * Waits for a container to stop or be removed. The response headers are sent immediately, because `docker run` starts the container only
 * after it receives them.
 */
async function wait(context: ApiContext, exchange: Exchange): Promise<void> {
  const request = exchange.text('condition') || 'not-running';
  const condition = conditions.find((known) => known === request);
  if (condition === undefined) throw new AppError('invalid', `invalid condition: "${request}"`);
  const waiting = context.runtime.wait(exchange.parameter('id'), condition, exchange.signal);
  const output = exchange.stream('application/json');
  const { exitCode } = await waiting;
  output.end(`${JSON.stringify({ StatusCode: exitCode })}\n`);
}

async function update(context: ApiContext, exchange: Exchange): Promise<void> {
  const body = await exchange.json(object);
  const id = exchange.parameter('id');
  // Drop empty fields, because clients send 0 for every limit that should stay unchanged. For the PID and bandwidth limits, 0 means "no
  // limit".
  const requested = Object.fromEntries(
    Object.entries(toLimits(body, context.runtime.get(id).config.limits)).filter(
      ([name, value]) => name === 'pids' || name.endsWith('BitsPerSecond') || !isEmpty(value),
    ),
  );
  const { limits, warnings: dropped } = availableLimits(requested, context.host.cgroupControllers);
  const hasPolicy = key('RestartPolicy.Name', word).read(body, {}) !== undefined;
  const restart = hasPolicy ? key('RestartPolicy', restartPolicy).read(body, {}) : undefined;
  if (restart !== undefined) checkRestartPolicy(restart);
  if (restart !== undefined && restart.name !== 'no') requireStandalone(context.runtime.get(id));
  const change = defined({ restart, limits: isEmpty(limits) ? undefined : limits });
  await context.runtime.update(id, change);
  const warnings = [...dropped, ...limitWarnings(context, limits, context.runtime.get(id))];
  exchange.send(200, { Warnings: warnings.length === 0 ? null : warnings });
}

/**
 * Removes a container. With the `v` parameter, a task's anonymous volumes are deleted only if the managers agree, because the task that
 * replaces it inherits those volumes.
 */
async function remove(context: ApiContext, id: string, exchange: Exchange): Promise<void> {
  const command = exchange.flag('force') ? 'rm -f' : 'rm';
  const volumes = exchange.flag('v');
  const container = context.runtime.find(id);
  if (!volumes || !container?.config.taskId) return runContainerCommand(context, command, id, { volumes });
  await runContainerCommand(context, command, id);
  const anonymous = container.mounts
    .flatMap(({ name }) => context.volumes.find(name) ?? [])
    .filter((one) => one.anonymous);
  await pruneVolumes(context, anonymous, new Prune(), exchange.signal);
}

/** The ID of the running container, or else the last one that ran, of each replica that keeps its writable layer between tasks. */
function lastOfReplicas(containers: readonly Container[]): Set<string> {
  const ordered = containers
    .filter(({ config }) => config.layerId !== undefined)
    .toSorted((a, b) => Number(isRunning(a)) - Number(isRunning(b)) || a.finishedAt.localeCompare(b.finishedAt));
  // Group by replica by stripping the task ID, which ends the name of a task's container.
  return new Set(new Map(ordered.map(({ id, name }) => [name.replace(/[^.]*$/, ''), id])).values());
}

async function pruneStopped(context: ApiContext, exchange: Exchange, prune: Prune): Promise<void> {
  const filters = exchange.filters(['label', 'label!', 'until']);
  const before = filters.moment('until', context.clock.now()) ?? Infinity;
  const unused = context.runtime
    .list()
    .filter((container) => !isRunning(container) && filters.labels(container.config.labels ?? {}))
    .filter(({ createdAt }) => Date.parse(createdAt) < before);
  const kept = lastOfReplicas(context.runtime.list());
  for (const container of unused) if (await isOwnedByTask(context, container)) kept.add(container.id);
  const reason = context.isLocked?.()
    ? 'this node is locked, and its task may need it'
    : 'its service continues with its files when it starts again';
  for (const { name } of unused.filter(({ id }) => kept.has(id))) prune.keep(`container ${name}`, reason);
  const stopped = unused.filter(({ id, name }) => !kept.has(id) && prune.select(id, name));
  const sizes = stopped.length === 0 ? undefined : await layerSizes(context);
  const removed: string[] = [];
  for (const { id } of stopped) {
    try {
      await context.runtime.remove(id);
      removed.push(id);
    } catch (error) {
      // Skip a container that was removed or started in the meantime.
      if (!(error instanceof AppError && ['notFound', 'conflict'].includes(error.code))) throw error;
    }
  }
  const freed = new Set(stopped.map(layerOf)).difference(new Set(context.runtime.list().map(layerOf)));
  const bytes = [...freed].reduce((sum, layerId) => sum + (sizes?.get(layerId) ?? 0), 0);
  prune.finish(context, exchange, 'container', {
    ContainersDeleted: removed.length === 0 ? null : removed,
    SpaceReclaimed: bytes,
  });
}
