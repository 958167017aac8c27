import type { TunnelFrame, TunnelFrameInput } from '../../proto/gen/tallship/v1/TunnelFrame.ts';
import type { CallContext, Duplex, Implementation } from '../../proto/rpc/index.ts';
import type { Store } from '../store/index.ts';
import { requireOperator } from './access.ts';
import { requireUpgraded } from './feature-gate.ts';
import type { LeaderClient } from './leader-client.ts';

type Control = Implementation<'Control'>;

/**
 * The Control service of every manager: the leader answers, the others pass calls on to it. Who may call is checked
 * here, since the leader only sees that a manager asks.
 */
export function forwardToLeader(own: Control, leader: LeaderClient, store: Store): Control {
  const remote = (context: CallContext): ReturnType<typeof leader.to<'Control'>> | undefined => {
    if (leader.isLeading) return undefined;
    requireOperator(context, store.view());
    return leader.to('Control', context);
  };
  return {
    Get: async (request, context) => remote(context)?.get(request) ?? own.Get(request, context),
    List: async (request, context) => remote(context)?.list(request) ?? own.List(request, context),
    CreateCredential: async (request, context) =>
      remote(context)?.createCredential(request) ?? own.CreateCredential(request, context),
    ListCredentials: async (request, context) =>
      remote(context)?.listCredentials(request) ?? own.ListCredentials(request, context),
    RevokeCredential: async (request, context) =>
      remote(context)?.revokeCredential(request) ?? own.RevokeCredential(request, context),
    async Change(request, context) {
      requireOperator(context, store.view());
      requireUpgraded(store.view(), request.changes);
      return remote(context)?.change(request) ?? own.Change(request, context);
    },
    Rebalance: async (request, context) => remote(context)?.rebalance(request) ?? own.Rebalance(request, context),
    RotateToken: async (request, context) => remote(context)?.rotateToken(request) ?? own.RotateToken(request, context),
    ListStackRevisions: async (request, context) =>
      remote(context)?.listStackRevisions(request) ?? own.ListStackRevisions(request, context),
    RecordStackRevision: async (request, context) =>
      remote(context)?.recordStackRevision(request) ?? own.RecordStackRevision(request, context),
    RestoreStackRevision: async (request, context) =>
      remote(context)?.restoreStackRevision(request) ?? own.RestoreStackRevision(request, context),
    ListVolumes: async (request, context) => remote(context)?.listVolumes(request) ?? own.ListVolumes(request, context),
    PlanVolumes: async (request, context) => remote(context)?.planVolumes(request) ?? own.PlanVolumes(request, context),
    ForgetVolume: async (request, context) =>
      remote(context)?.forgetVolume(request) ?? own.ForgetVolume(request, context),
    MoveVolume: async (request, context) => remote(context)?.moveVolume(request) ?? own.MoveVolume(request, context),
    AdoptVolume: async (request, context) => remote(context)?.adoptVolume(request) ?? own.AdoptVolume(request, context),
    Watch: (request, context) => later(() => remote(context)?.watch(request) ?? own.Watch(request, context)),
    Logs: (request, context) => later(() => remote(context)?.logs(request) ?? own.Logs(request, context)),
    Snapshot: (request, context) => later(() => remote(context)?.snapshot(request) ?? own.Snapshot(request, context)),
    Metrics: (request, context) => own.Metrics(request, context),
    async Tunnel(stream, context) {
      const client = remote(context);
      if (client === undefined) return own.Tunnel(stream, context);
      const onward = client.tunnel();
      // Whichever side ends its half, the other half goes on.
      await Promise.all([pump(stream, onward).then(() => onward.end()), pump(onward, stream)]);
    },
  };
}

/** A refusal must end the stream, not escape from the handler. */
async function* later<T>(open: () => AsyncIterable<T>): AsyncGenerator<T> {
  yield* open();
}

async function pump(
  from: AsyncIterable<TunnelFrame>,
  to: Pick<Duplex<TunnelFrame, TunnelFrameInput>, 'write'>,
): Promise<void> {
  for await (const frame of from) await to.write(frame);
}
