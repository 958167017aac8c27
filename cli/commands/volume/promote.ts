import { Command } from 'commander';
import { newId } from '../../../proto/base/id.ts';
import type { PromoteVolumeRequestInput } from '../../../proto/gen/tallship/v1/PromoteVolumeRequest.ts';
import type { PromotionStatus } from '../../../proto/gen/tallship/v1/PromotionStatus.ts';
import { describeDivergedLoss } from '../../../proto/model/data/recovery-advice.ts';
import { AppError, toAppError } from '../../../proto/rpc/error.ts';
import { requireHostOff } from '../../../proto/rpc/host-off.ts';
import { isTerminal, note, print, printMessage } from '../../base/io.ts';
import { askYesNo } from '../../base/prompt.ts';
import { serviceCall } from '../../client/call-service.ts';
import type { Context } from '../../context.ts';
import { timestamp } from '../../output/units.ts';
import { untilHostIsOff } from '../shared/host-off.ts';
import { followOperation } from '../shared/follow-operation.ts';
import { followMoveById, listSources, noteSetAside, waitForMoved } from './move.ts';
import { refuseProjectPath } from './project-path.ts';

interface PromoteFlags {
  readonly hostIsOff?: boolean;
  readonly force?: boolean;
  readonly dryRun?: boolean;
}

const call = serviceCall('VolumeReplication', 'to replicate volumes');

export function promoteCommand(context: Context): Command {
  return new Command('promote')
    .description("Start a replicated volume's services on a standby copy")
    .argument('<volume>')
    .argument('[node]', 'hostname or ID of the node with the standby copy (default: the newest copy)')
    .option('--host-is-off', "confirm that the volume's unreachable host runs no containers")
    .option(
      '--force',
      "accept that confirmation even if other nodes can still reach the host, or give up a sick host's last writes",
    )
    .option('--dry-run', 'only show which copy would be used and what would be lost')
    .action(async (source: string, node: string | undefined, { hostIsOff, force, dryRun = false }: PromoteFlags) => {
      await refuseProjectPath(context, source);
      const request = { id: newId(), source, node: node ?? '', dryRun };
      let first = await promote(context, request);
      if (dryRun) return printMessage(context.io, describePlan(first));
      if (first.isOwnerSick === true) {
        if (!force) await confirmLoss(context, first);
        first = await promote(context, { ...request, node: first.to, acceptsLoss: true });
      }
      const isUnconfirmed = first.phase === 'PROMOTION_UNCONFIRMED';
      if (isUnconfirmed && !hostIsOff) await confirm(context, first);
      const start = async (): Promise<PromotionStatus> => {
        if (!force) await checkForOlderLeader(context, first.from);
        // Request the node that the plan named, because the user has agreed to the data loss of promoting that node's standby copy.
        return promote(context, { ...request, node: first.to, isConfirmed: true, tasksAreStopped: force === true });
      };
      const started = isUnconfirmed ? await untilHostIsOff(context.io, start, '--force') : first;
      await (started.phase === 'PROMOTION_MOVE' ? followAsMove(context, started) : follow(context, started, source));
      print(context.io, source);
    });
}

function promote(context: Context, request: PromoteVolumeRequestInput): Promise<PromotionStatus> {
  return call(context, (api, options) => api.promote(request, options));
}

/** Describes the writes that a promotion loses. The duration is no upper limit for a silent host that no fence has stopped. */
function describeLoss(status: PromotionStatus): string {
  const { from, snapshotAtMs, lostMs, isOwnerConnected, isOwnerFenced, divergedCopyAtMs } = status;
  if (divergedCopyAtMs !== undefined) return `possibly ${describeDivergedLoss(from, timestamp(divergedCopyAtMs))}`;
  const doubt = isOwnerConnected === true || isOwnerFenced === true ? '' : `, or more if ${from} was only cut off`;
  return `the writes after ${timestamp(snapshotAtMs)} (${Math.ceil(lostMs / 1000)}s of them${doubt})`;
}

function describePlan(status: PromotionStatus): string {
  const { phase, sources, from, to } = status;
  return phase === 'PROMOTION_MOVE'
    ? `${from} is up, so ${listSources(sources, status)} would move to ${to} and lose nothing`
    : `${listSources(sources, status)} would start from the copy on ${to}, and lose ${describeLoss(status)}`;
}

async function confirm({ io }: Context, status: PromotionStatus): Promise<void> {
  const { from } = status;
  note(io, describePlan(status));
  const risk = `${from} does not answer, but may still be running the services and taking writes`;
  if (!isTerminal(io.stdin))
    throw new AppError('failedPrecondition', `${risk}; switch it off, then repeat this with --host-is-off`);
  note(io, risk);
  if (!(await askYesNo(io, `Is ${from} switched off?`))) throw new AppError('cancelled', 'nothing was promoted');
}

async function confirmLoss({ io }: Context, status: PromotionStatus): Promise<void> {
  note(io, describePlan(status));
  const reason = `${status.from} answers, but is too sick to hand over its last writes`;
  if (!isTerminal(io.stdin))
    throw new AppError('failedPrecondition', `${reason}; repair it, or repeat this with --force to go on without them`);
  note(io, reason);
  if (!(await askYesNo(io, 'Go on without them?'))) throw new AppError('cancelled', 'nothing was promoted');
}

/**
 * Checks that no node can reach the volume's previous host, if the leader is older than format version 4 and so does not check this itself.
 * Reports that cannot be read cause only a warning, so that they do not keep a service down.
 */
async function checkForOlderLeader(context: Context, hostname: string): Promise<void> {
  const control = await context.control();
  const [[cluster], nodes] = await Promise.all([control.list('CLUSTER'), control.list('NODE')]);
  if ((cluster?.formatVersion ?? 0) >= 4) return;
  const { readReports } = await import('../../client/telemetry.ts');
  const reports = await readReports(control, 'flow').catch((error: unknown) => {
    note(context.io, `warning: cannot check that ${hostname} is off: ${toAppError(error).message}`);
    return [];
  });
  const isReady = (nodeId: string): boolean =>
    nodes.some(({ id, status }) => id === nodeId && status.state === 'READY');
  for (const node of nodes.filter(({ id, description }) => description.hostname === hostname && !isReady(id)))
    requireHostOff(node, reports, isReady);
}

async function followAsMove(context: Context, { id, from }: PromotionStatus): Promise<void> {
  note(context.io, `${from} is up, so this is a move`);
  await followMoveById(context, id);
  note(context.io, 'nothing was lost');
}

async function follow(context: Context, started: PromotionStatus, source: string): Promise<void> {
  const { io } = context;
  const { id, from } = started;
  const status = await followOperation(io, started, {
    kind: 'promotion',
    id,
    // Poll with `dryRun`, so that a poll can never start a second promotion.
    poll: () => promote(context, { id, source, dryRun: true }),
    stageOf: ({ phase }) => (phase === 'PROMOTION_DONE' || phase === 'PROMOTION_FAILED' ? 'ended' : 'running'),
    // Detect that this promotion is gone. A leader that does not know its ID answers with another promotion in progress, or with the plan
    // for a new one.
    isReplaced: (next) => next.id !== id || next.phase === 'PROMOTION_MOVE' || next.phase === 'PROMOTION_UNCONFIRMED',
    progressOf: ({ phase }) =>
      phase === 'PROMOTION_FENCING' ? [`waiting until no task can be running on ${from}`] : [],
  }).catch((error: unknown) => {
    note(io, 'see `tsctl volume ls --cluster` for the outcome');
    throw error;
  });
  const names = listSources(status.sources, started);
  noteSetAside(context, status);
  if (status.phase === 'PROMOTION_FAILED')
    throw new AppError('failedPrecondition', `cannot promote ${names}: ${status.error}`);
  note(io, `promoted ${names} on ${status.to}; lost ${describeLoss(status)}`);
  for (const kept of Object.values(status.divergedVolumes))
    note(io, `${status.from} will keep any other data as volume ${kept}`);
  await waitForMoved(context, status.services);
}
