/** Builds the part of a deploy's plan that shows which recorded traffic the new network policies would block. */
import { timeoutSignal } from '../../../proto/base/clock.ts';
import type { Network } from '../../../proto/gen/tallship/v1/Network.ts';
import type { ServiceSpec } from '../../../proto/gen/tallship/v1/ServiceSpec.ts';
import { isEqual, optionsOf, type Service } from '../../../proto/model/index.ts';
import { nameRules } from '../../../proto/model/network/policy.ts';
import { historyMs } from '../../../proto/model/health/telemetry.ts';
import { toAppError } from '../../../proto/rpc/error.ts';
import { note, printMessage } from '../../base/io.ts';
import type { Context } from '../../context.ts';
import { FlowGaps } from './flow-gaps.ts';
import { localTime } from './history-time.ts';
import {
  describeConnection,
  hasWorked,
  judgeRecorded,
  portsToJudge,
  RecordedTraffic,
  sideEffectOn,
  withMeshClients,
  type Connection,
  type Specs,
} from './recorded-traffic.ts';

export interface BlockedFlow {
  readonly flow: string;
  readonly rule: string;
  readonly audit: boolean;
  readonly connections: number;
  readonly lastSeenMs: number;
}

/** The time limit for reading recorded flows, so that a large cluster's history does not hold up a deploy. */
const readMsMax = 15_000;
const listedMax = 20;

/**
 * Prints and returns the recorded flows that changed network policies would block. The history is read only if a deployed service's policy
 * changes or an existing network gets its first enforced policy. Missing history only causes a warning.
 */
export async function previewPolicies(
  context: Context,
  specs: readonly ServiceSpec[],
  stored: readonly Pick<Service, 'spec'>[],
  io = context.io,
): Promise<BlockedFlow[]> {
  const before = new Map(stored.map(({ spec }) => [spec.name, spec]));
  const changed = specs.filter((spec) => {
    const [{ policy }, old] = [optionsOf(spec), before.get(spec.name)];
    return policy !== undefined && old !== undefined && !isEqual(policy, optionsOf(old).policy);
  });
  if (changed.length === 0 && !specs.some(enforces)) return [];
  const control = await context.control();
  const after = new Map(specs.map((spec) => [spec.name, spec]));
  const networks = await control.list('NETWORK');
  if (changed.length === 0 && newlyEnforced(networks, before, after).length === 0) return [];
  const traffic = new RecordedTraffic(new Set(changed.map(({ name }) => name)), new Set(before.keys()));
  const gaps = new FlowGaps();
  const sinceMs = io.clock.now() - historyMs;
  const timeout = timeoutSignal(io.clock, readMsMax);
  try {
    const { streamReports } = await import('../../client/telemetry.ts');
    const signal = AbortSignal.any([control.signal, timeout]);
    for await (const { reports } of streamReports(control, 'flow', { sinceMs, signal }))
      for (const report of reports) for (const collector of [gaps, traffic]) collector.add(report);
  } catch (error) {
    if (io.signal.aborted) throw error;
    const cause = timeout.aborted ? 'reading them takes too long' : toAppError(error).message;
    note(io, `warning: the new network policy was not checked against all recorded flows: ${cause}`);
  }
  for (const line of gaps.take()) note(io, `warning: flows are incomplete: ${line}`);
  const nodes = new Map((await control.list('NODE')).map((node) => [node.id, node]));
  const connections = traffic.list(before).map((one) => withMeshClients(one, nodes));
  const blocked = blockedFlows(connections, before, after, networks);
  if (traffic.endMs === 0) return blocked;
  const since = `since ${localTime(Math.max(sinceMs, traffic.startMs))}`;
  printMessage(
    io,
    `  network policy: ${blocked.length === 0 ? 'the new rules block no' : 'the new rules do not allow this'} traffic recorded ${since}`,
  );
  for (const { flow, rule, audit, connections: total, lastSeenMs } of blocked.slice(0, listedMax)) {
    const count = total === 0 ? 'open connection' : `${total} ${total === 1 ? 'connection' : 'connections'}`;
    printMessage(
      io,
      `    ! ${flow}: ${audit ? 'audited' : 'blocked'} by ${rule} (${count}, last seen ${localTime(lastSeenMs)})`,
    );
  }
  if (blocked.length > listedMax) printMessage(io, `    and ${blocked.length - listedMax} more`);
  if (blocked.some(({ audit }) => !audit))
    printMessage(
      io,
      '    open connections are ended too; if tasks are replaced, the old rules last until the old tasks have stopped',
    );
  return blocked;
}

/**
 * Prints the policy preview for `service update` to standard error, because standard output holds the service's name. The preview runs
 * after the update, which may be urgent, so its own failure is only a warning.
 */
export async function reportBlocked(context: Context, before: ServiceSpec, after: ServiceSpec): Promise<void> {
  const { io } = context;
  try {
    const services = await (await context.control()).list('SERVICE');
    const stored = [...services.filter((one) => !optionsOf(one).oneOff), { spec: before }];
    await previewPolicies(context, [after], stored, { ...io, stdout: io.stderr });
  } catch (error) {
    if (io.signal.aborted) throw error;
    note(
      io,
      `warning: the new network policy was not checked against the recorded flows: ${toAppError(error).message}`,
    );
  }
}

/** Finds the recorded connections that succeeded, but that the network policies in `changed` treat more strictly than those in `before`. */
export function blockedFlows(
  connections: readonly Connection[],
  before: Specs,
  changed: Specs,
  networks: readonly Network[],
): BlockedFlow[] {
  const after = new Map([...before, ...changed]);
  const enforced = newlyEnforced(networks, before, after);
  const found = new Map<string, BlockedFlow>();
  for (const connection of connections.filter(hasWorked)) {
    const [sideEffect] = enforced.flatMap((network) => sideEffectOn(connection, network) ?? []);
    const cause = sideEffect ? { rule: sideEffect, audit: false } : stricterRule(connection, before, after);
    if (cause === undefined) continue;
    const [flow, { rule, audit }] = [describeConnection(connection), cause];
    const known = found.get(flow + rule);
    found.set(flow + rule, {
      flow,
      rule,
      audit,
      connections: connection.connections + (known?.connections ?? 0),
      lastSeenMs: Math.max(connection.lastSeenMs, known?.lastSeenMs ?? 0),
    });
  }
  return [...found.values()].toSorted((a, b) => a.flow.localeCompare(b.flow));
}

function stricterRule(
  connection: Connection,
  before: Specs,
  after: Specs,
): Pick<BlockedFlow, 'rule' | 'audit'> | undefined {
  for (const port of portsToJudge(connection, [before, after])) {
    const { cause } = judgeRecorded({ ...connection, port }, after);
    if (
      cause !== undefined &&
      !['denied', cause.outcome].includes(judgeRecorded({ ...connection, port }, before).outcome)
    )
      return { rule: nameRules(cause), audit: cause.outcome === 'audited' };
  }
  return undefined;
}

/** The networks on which a service of `after` enforces a policy, while none of `before` does. */
function newlyEnforced(networks: readonly Network[], before: Specs, after: Specs): Network[] {
  const isEnforced = ({ id, spec: { name } }: Network, specs: Specs): boolean =>
    specs
      .values()
      .some((spec) => spec.task.networks.some(({ network }) => [id, name].includes(network)) && enforces(spec));
  return networks.filter((one) => isEnforced(one, after) && !isEnforced(one, before));
}

const enforces = (spec: ServiceSpec): boolean => optionsOf(spec).policy?.audit === false;
