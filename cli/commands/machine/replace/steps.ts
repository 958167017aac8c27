/** Carries out a replacement. Each step does only what the cluster still lacks, so that the whole command can be repeated. */
import type { VolumeCopy } from '../../../../proto/gen/tallship/v1/VolumeCopy.ts';
import { volumeOptionsOf } from '../../../../proto/model/data/replication-options.ts';
import type { Node } from '../../../../proto/model/index.ts';
import { AppError, toAppError } from '../../../../proto/rpc/error.ts';
import { note } from '../../../base/io.ts';
import { reopen, type Context } from '../../../context.ts';
import { callOrRefuse } from '../../../legacy/managers.ts';
import { resolveLogin } from '../../../machine/destination.ts';
import { Fleet, waitUntil, waitUntilClear } from '../../../machine/fleet.ts';
import { nodeProblem, taskProblem } from '../../../machine/health.ts';
import { LoginStore } from '../../../machine/logins.ts';
import { callFloatingIps } from '../../ingress/ip.ts';
import { planDeparture } from '../../shared/departure.ts';
import { editNode } from '../../shared/nodes.ts';
import { moveOff, tryMoveOff } from '../../volume/move.ts';
import { add } from '../add.ts';
import { checkLosses, findMember, remove } from '../remove.ts';
import { makeBackup, moveBackups, recheckBackups, verifyBackups } from './backups.ts';
import { divergedData, isUp, movingData, stayingData, refuseLeftData, refuseStranded, type OldHost } from './plan.ts';
import type { ReplaceFlags, Replacement } from './replacement.ts';

/** How long the leader may take to try a new node for a standby copy, or a new node to start its proxy. */
const settleMs = 45_000;

/** Returns undefined once the node is removed. */
export async function inspectOld(context: Context, id: string): Promise<OldHost | undefined> {
  const control = await context.control();
  const [node] = await control.list('NODE', { ids: [id] });
  return node && { node, departure: await planDeparture(context, node), services: await control.list('SERVICE') };
}

/** Joins the new host while the old one is still a member, so that the number of managers never falls and no fenced task restarts. */
export async function joinNew(
  context: Context,
  { destination, oldSpec }: Replacement,
  flags: ReplaceFlags,
): Promise<Node> {
  const login = resolveLogin(context.io, context.target.name, destination, flags.identity);
  const isManager = oldSpec.role === 'MANAGER';
  // Join as paused, because constraints must not see the node without its labels.
  const [hostname = ''] = await add(context, [login], {
    ...flags,
    role: isManager ? 'manager' : 'worker',
    availability: 'pause',
    isReplacement: true,
  });
  const control = await context.control();
  const { id, spec } = await control.get('NODE', hostname);
  if (isManager && spec.role !== 'MANAGER') note(context.io, `promoting ${hostname} to a manager`);
  await editNode(control, id, ({ role, labels }) => ({
    role: isManager ? 'MANAGER' : role,
    labels: { ...oldSpec.labels, ...labels },
    availability: (flags.availability ?? 'active').toUpperCase() as Node['spec']['availability'],
  }));
  await waitUntilClear(context.io, { timeoutMs: flags.timeout }, async () =>
    nodeProblem(await control.get('NODE', id)),
  );
  return control.get('NODE', id);
}

/** Gives the old host's backups, volumes and floating IPs to the new node, and removes the old node. Returns the data that it keeps. */
export async function handOver(
  context: Context,
  replacement: Replacement,
  planned: OldHost,
  node: Node,
  flags: ReplaceFlags,
): Promise<string[]> {
  const { oldId, oldName } = replacement;
  const refresh = async (current: Context): Promise<OldHost | undefined> => {
    const old = await inspectOld(current, oldId);
    if (old === undefined || isUp(old) === isUp(planned)) return old;
    throw new AppError(
      'conflict',
      `${oldName} ${isUp(old) ? 'has come back' : 'has gone down'}, so the plan no longer fits`,
    );
  };
  const old = await refresh(context);
  if (old === undefined) return [];
  refuseStranded(old);
  await handOverBackups(context, replacement, old, node);
  const moved = new Set<string>();
  const toId = node.spec.availability === 'ACTIVE' ? node.id : '';
  for (const source of movingData(old).keys()) {
    if (moved.has(source)) continue;
    const move = (await tryMoveOff(context, old.node, source, toId)) ?? (await moveOff(context, old.node, source));
    for (const one of move.sources) moved.add(one);
  }
  await handOverFloatingIps(context, old, node);
  const check = async (current: Context, leaving: Node): Promise<string[]> => {
    const latest = (await refresh(current)) ?? old;
    // Keep the drained node in the cluster until its tasks run elsewhere, so that the user can still make it active again.
    if (isUp(latest) && latest.node.spec.availability === 'DRAIN') await waitForSlots(current, replacement, flags);
    const { departure } = latest;
    const spareSources = [...departure.spareSources, ...departure.expendableSources];
    if (isUp(latest))
      return [...divergedData(latest), ...(await checkLosses(current, leaving, { ...departure, spareSources }, flags))];
    refuseLeftData(latest, flags);
    return stayingData(latest);
  };
  using current = reopen(context);
  return (await remove(current, oldId, { ...flags, isLost: !isUp(old) }, check)).data;
}

async function handOverBackups(context: Context, { backups }: Replacement, old: OldHost, node: Node): Promise<void> {
  const { io } = context;
  if (backups === undefined) return;
  if (backups.path !== old.departure.backupDirectory)
    return isUp(old) ? recheckBackups(context, backups.path, old.node) : undefined;
  note(io, `${isUp(old) ? 'copying the backups to' : 'beginning new backups on'} ${node.description.hostname}`);
  await using fleet = new Fleet(io);
  const from = isUp(old) ? await findMember(new LoginStore(io), fleet, old.node) : undefined;
  const to = await findMember(new LoginStore(io), fleet, node);
  if (to === undefined) throw new AppError('unavailable', `${node.description.hostname} has left the cluster`);
  await moveBackups(context, { ...backups, from, to, node });
  if (isUp(old)) await verifyBackups(context, backups, old.node);
}

/** Moves the addresses that the old host holds, and warns of any that the new node could not take in a failure. */
async function handOverFloatingIps(
  context: Context,
  old: OldHost,
  { id, description: { hostname } }: Node,
): Promise<void> {
  const { io } = context;
  const list = callFloatingIps(context, (api, options) => api.listFloatingIps({}, options));
  for (const { address, standbys, obstacles } of (await list).addresses) {
    if (!isUp(old) || !old.departure.floatingIps.includes(address)) {
      // The obstacles are listed by hostname, which the old node may share.
      if (Object.hasOwn(obstacles, hostname) && hostname !== old.node.description.hostname)
        note(io, `warning: ${hostname} cannot hold the floating IP ${address} at present: ${obstacles[hostname]}`);
      continue;
    }
    try {
      await waitUntilClear(io, { timeoutMs: settleMs }, async () => {
        await callFloatingIps(context, (api, options) => api.moveFloatingIp({ address, node: id }, options));
        return undefined;
      });
      note(io, `moved the floating IP ${address} to ${hostname}`);
    } catch (error) {
      io.signal.throwIfAborted();
      const problem = `cannot move the floating IP ${address} to ${hostname}: ${toAppError(error).message}`;
      if (standbys.every((one) => one === hostname)) throw new AppError('failedPrecondition', problem, error);
      note(io, `warning: ${problem}; another node takes it`);
    }
  }
}

async function waitForSlots(context: Context, { slots }: Replacement, { timeout }: ReplaceFlags): Promise<void> {
  const control = await context.control();
  await waitUntilClear(context.io, { timeoutMs: timeout }, async () => {
    const stopped = (await control.list('SERVICE')).flatMap((service) => (service.stopped ? service.id : []));
    return taskProblem(
      slots,
      (await control.list('TASK')).filter(({ serviceId }) => !stopped.includes(serviceId)),
    );
  });
}

/** Waits until the old node's tasks run elsewhere and the data is protected again. */
export async function restoreStrength(context: Context, replacement: Replacement, flags: ReplaceFlags): Promise<void> {
  const { io } = context;
  const { wereOn = false } = { ...replacement.backups };
  try {
    await waitForStandbys(context, flags);
    await waitForSlots(context, replacement, flags);
  } catch (error) {
    // Make the backup even so, because a new repository has none yet.
    if (wereOn && !io.signal.aborted)
      await makeBackup(context).catch((failure: unknown) => note(io, `warning: ${toAppError(failure).message}`));
    throw error;
  }
  if (wereOn) await makeBackup(context);
}

async function waitForStandbys(context: Context, flags: ReplaceFlags): Promise<void> {
  const { io } = context;
  const control = await context.control();
  const settledAtMs = performance.now() + settleMs;
  const announced = new Set<string>();
  let lacking: VolumeCopy[] = [];
  await waitUntil(io, { timeoutMs: flags.timeout }, async () => {
    const nodes = await control.list('NODE');
    lacking = (await callOrRefuse(control, 'listVolumes', {})).copies.filter((copy) => lacksStandby(copy, nodes));
    const { source } = {
      ...lacking.find((copy) => standbyErrorOf(copy, nodes) === '' || performance.now() < settledAtMs),
    };
    if (source === undefined) return undefined;
    if (!announced.has(source)) note(io, `waiting for a standby copy of ${source}`);
    announced.add(source);
    return `the standby copy of ${source} is still being made`;
  });
  const nodes = await control.list('NODE');
  for (const copy of lacking) note(io, `warning: ${copy.source} lacks a standby copy: ${standbyErrorOf(copy, nodes)}`);
}

function standbysOn(
  { protection }: VolumeCopy,
  nodes: readonly Node[],
): NonNullable<VolumeCopy['protection']>['standbys'] {
  return (protection?.standbys ?? []).filter(({ nodeId }) => nodes.some(({ id }) => id === nodeId));
}

function lacksStandby(copy: VolumeCopy, nodes: readonly Node[]): boolean {
  const wanted = Math.min(volumeOptionsOf(copy.protection?.labels ?? {}).copies, nodes.length) - 1;
  const complete = standbysOn(copy, nodes).filter(({ takenAtMs, error }) => takenAtMs !== undefined && error === '');
  return copy.status === 'active' && complete.length < wanted;
}

function standbyErrorOf(copy: VolumeCopy, nodes: readonly Node[]): string {
  return [copy.protection, ...standbysOn(copy, nodes)].find((one) => one?.error)?.error ?? '';
}
