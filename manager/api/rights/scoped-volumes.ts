import type { CredentialScope } from '../../../proto/gen/tallship/v1/CredentialScope.ts';
import type { VolumeCopyInput } from '../../../proto/gen/tallship/v1/VolumeCopy.ts';
import { hasStack } from '../../../proto/model/rights/rights.ts';
import { stackOfOlderClaim } from '../../legacy/volume-stacks.ts';
import { listShortfalls } from '../../protection/index.ts';
import type { View } from '../../store/index.ts';
import { stacksOfVolume } from '../../volumes/index.ts';
import { conceal } from './conceal.ts';
import type { Rules } from './rule.ts';
import { isObjectVisible, isVolumeVisible, visibleIndex, visibleServices } from './visibility.ts';

export const volumeReads: Rules['Control'] = {
  async ListVolumes(request, { next, store, credential: { scope } }) {
    const view = store.view();
    const serviceIds = request.serviceIds.filter((id) => visibleIndex(view, scope).get('SERVICE', id) !== undefined);
    const { copies = [], anonymous = [] } = await next({ serviceIds });
    const visible = copies.filter(({ source = '' }) => isVolumeVisible(view, scope, source));
    return { copies: visible.map((copy) => withVisibleUsers(view, scope, copy)), anonymous };
  },
  async ListData(request, { next, store, credential: { scope } }) {
    const view = store.view();
    const own = visibleServices(view, scope).map(({ id }) => id);
    const serviceIds = request.serviceIds.length === 0 ? own : request.serviceIds.filter((id) => own.includes(id));
    // Answer directly if no service is visible, because an empty list of IDs would select all services.
    return serviceIds.length === 0 ? {} : conceal(view, scope, await next({ serviceIds }));
  },
  // Compute the shortfalls here for the visible volumes only. The method's own response consists of sentences, which cannot be filtered
  // afterwards.
  async ListShortfalls(_, { store, credential: { scope } }) {
    const view = store.view();
    const list = listShortfalls(view, undefined, (source) => isVolumeVisible(view, scope, source));
    return conceal(view, scope, list);
  },
};

/** The names of the services that use a volume, or have used it. The texts about its copies list them. */
export function userNamesOf(view: View, source: string): string[] {
  return view.get('VOLUME', source)?.claims.map(({ service }) => service) ?? [];
}

/** Whether a service that uses a volume is visible. A removed service is judged by the claim that it has left. */
export function isUserVisible(view: View, scope: CredentialScope, name: string, source: string): boolean {
  const service = view.byName('SERVICE', name);
  if (service !== undefined) return isObjectVisible(view, scope, 'SERVICE', service);
  const claim = view.get('VOLUME', source)?.claims.find((one) => one.service === name);
  return hasStack(scope, claim && (claim.stack ?? stackOfOlderClaim(claim, stacksOfVolume(view, source))));
}

export function withVisibleUsers(
  view: View,
  scope: CredentialScope,
  { stack, ...copy }: VolumeCopyInput,
): VolumeCopyInput {
  const { source = '', services = [], images = {}, heldByImport, protection, leftover, problem } = copy;
  const isVisible = (name: string): boolean => isUserVisible(view, scope, name, source);
  return {
    ...copy,
    ...(stack !== undefined && hasStack(scope, stack) && { stack }),
    services: services.filter(isVisible),
    images: Object.fromEntries(Object.entries(images).filter(([name]) => isVisible(name))),
    ...(heldByImport && { heldByImport: { names: heldByImport.names?.filter(isVisible) ?? [] } }),
    ...(protection && { protection: conceal(view, scope, protection) }),
    ...(problem !== undefined && { problem: conceal(view, scope, problem) }),
    ...(leftover && { leftover: conceal(view, scope, leftover, userNamesOf(view, source)) }),
  };
}
