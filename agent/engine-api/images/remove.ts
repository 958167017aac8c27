import type { ApiContext } from '../context.ts';
import type { Exchange } from '../exchange.ts';
import { zeroTime } from '../times.ts';
import { emitImage, nameOf } from './request.ts';

export async function remove(context: ApiContext, exchange: Exchange): Promise<void> {
  const { runtime } = context;
  const options = {
    force: exchange.flag('force'),
    noPrune: exchange.flag('noprune'),
    // A container's number stands first also in the names of roots that it only mounts.
    isRunning: (root: string) => runtime.find(root.split('-', 1)[0] ?? '')?.pid !== 0,
  };
  const image = context.images.inspect(nameOf(exchange));
  const removed = await context.images.remove(nameOf(exchange), options);
  for (const one of removed) {
    if ('untagged' in one) emitImage(context, 'untag', image);
    else if (one.deleted === image.id) emitImage(context, 'delete', image);
  }
  exchange.send(200, removed.map(showRemoved));
}

type Removed = { readonly untagged: string } | { readonly deleted: string };

function showRemoved(one: Removed): object {
  return 'untagged' in one ? { Untagged: one.untagged } : { Deleted: one.deleted };
}

export async function prune(context: ApiContext, exchange: Exchange): Promise<void> {
  const filters = exchange.filters(['dangling', 'label', 'label!', 'until']);
  const latest = filters.moment('until', context.clock.now()) ?? Infinity;
  const known = new Set(context.images.list({ all: true }).map(({ id }) => id));
  const { removed, bytesReclaimed } = await context.images.prune({
    all: filters.flag('dangling') === false,
    accept: ({ config }) =>
      Date.parse(config.created ?? zeroTime) < latest && filters.labels(config.config?.Labels ?? {}),
  });
  const deleted = removed.map(showRemoved);
  for (const one of removed) {
    if ('deleted' in one && known.has(one.deleted))
      context.events.emit('image', 'delete', one.deleted, { name: one.deleted });
  }
  context.events.emitPrune('image', bytesReclaimed);
  exchange.send(200, { ImagesDeleted: deleted.length === 0 ? null : deleted, SpaceReclaimed: bytesReclaimed });
}
