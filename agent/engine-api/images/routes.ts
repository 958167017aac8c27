import type { ApiContext } from '../context.ts';
import type { Exchange } from '../exchange.ts';
import type { Route } from '../router.ts';
import type { Handler } from '../server.ts';
import { importImage, load, saveOne, saveSeveral } from './archives.ts';
import { commit } from './commit.ts';
import { listImages } from './list.ts';
import { pull, push, search } from './registry.ts';
import { prune, remove } from './remove.ts';
import { emitTags, nameOf, referenceOf } from './request.ts';
import { showImage } from './show.ts';

/** Everything under `/images`, and `/commit`. Names hold slashes, so exact paths stand first. */
export function imageRoutes(context: ApiContext): Route<Handler>[] {
  const at = (
    method: string,
    pattern: string,
    handler: (context: ApiContext, exchange: Exchange) => void | Promise<void>,
  ) => ({
    method,
    pattern,
    handler: (exchange: Exchange) => handler(context, exchange),
  });
  return [
    { ...at('GET', '/images/json', listImages), role: 'read-only' },
    at('POST', '/images/create', create),
    at('POST', '/images/load', load),
    at('POST', '/images/prune', prune),
    at('GET', '/images/search', search),
    at('GET', '/images/get', saveSeveral),
    { ...at('GET', '/images/{name...}/json', inspect), role: 'read-only' },
    at('GET', '/images/{name...}/history', history),
    at('GET', '/images/{name...}/get', saveOne),
    at('POST', '/images/{name...}/push', push),
    at('POST', '/images/{name...}/tag', tag),
    at('DELETE', '/images/{name...}', remove),
    at('POST', '/commit', commit),
  ];
}

/** `docker pull` and `docker import` share one path. */
function create(context: ApiContext, exchange: Exchange): Promise<void> {
  return exchange.text('fromSrc') === '' ? pull(context, exchange) : importImage(context, exchange);
}

function inspect(context: ApiContext, exchange: Exchange): void {
  // `docker-compose` 1 speaks the newest version, but reads what ended with 1.44: it recreates no container without it.
  const isOldCompose = exchange.header('user-agent').startsWith('docker-compose/1.');
  const version = isOldCompose ? '1.44' : exchange.version;
  exchange.send(200, showImage(context.images.inspect(nameOf(exchange)), context.host.storageDriver, version));
}

function history(context: ApiContext, exchange: Exchange): void {
  const lines = context.images.history(nameOf(exchange));
  exchange.send(
    200,
    lines.map(({ id, created, createdBy, tags, size, comment }) => ({
      Id: id,
      Created: created,
      CreatedBy: createdBy,
      Tags: tags.length === 0 ? null : tags,
      Size: size,
      Comment: comment,
    })),
  );
}

async function tag(context: ApiContext, exchange: Exchange): Promise<void> {
  const target = referenceOf(exchange) ?? '';
  await context.images.tag(nameOf(exchange), target);
  emitTags(context, nameOf(exchange), [target]);
  exchange.send(201);
}
