import { newId } from '../../../proto/base/index.ts';
import { NotLeaderError, type Implementation } from '../../../proto/rpc/index.ts';
import { maintenanceNotes, rebootNotes, stoppedNotes, type HealthList } from '../../health/index.ts';
import {
  findTarget,
  overviewOf,
  recordTest,
  removeTarget,
  renderRequest,
  sendWebhook,
  setTarget,
  testMessage,
  type SendWebhook,
} from '../../notifications/index.ts';
import type { Store } from '../../store/index.ts';
import { renderFor } from '../rights/conceal.ts';
import { actorOf } from '../rights/require-operator.ts';

type Notifications = Implementation<'Notifications'>;

export function notificationsService(
  store: Store,
  detector: () => HealthList | undefined,
  send: SendWebhook = sendWebhook,
): Notifications {
  const leading = (): HealthList => {
    const current = detector();
    if (current === undefined) throw new NotLeaderError('this manager is no longer the leader');
    return current;
  };
  return {
    async SetTarget(spec, context) {
      await store.update((tx) => setTarget(tx, spec), actorOf(context));
      return {};
    },
    async RemoveTarget({ name }, context) {
      await store.update((tx) => removeTarget(tx, name), actorOf(context));
      return {};
    },
    async TestTarget({ name }, { signal }) {
      const view = store.view();
      const { spec } = findTarget(view, name);
      const request = renderRequest(spec, view.cluster(), testMessage(name, newId(), Date.now()));
      const error = (await send(request, signal))?.reason ?? '';
      await store.update((tx) => recordTest(tx, spec, error));
      return { error };
    },
    GetNotifications: async () => overviewOf(store.view()),
    async ListProblems({ stack }, { credential }) {
      const current = leading();
      // A stack's own status has a row for each stopped service, so it needs no note about them.
      const view = store.view();
      const ofCluster = stack === '' ? [...stoppedNotes(view), ...rebootNotes(view, Date.now())] : [];
      const notes = [...maintenanceNotes(view, stack), ...ofCluster];
      return { ...current.list(stack, renderFor(view, credential)), gap: current.gap(), notes };
    },
    async Acknowledge({ name, undo }, context) {
      await store.update((tx) => leading().acknowledge(tx, name, { undo }), actorOf(context));
      return {};
    },
  };
}
