import { familiarName } from '../../../proto/model/registry.ts';
import { parsePlatform } from '../../build/index.ts';
import type { Image, Platform } from '../../image/index.ts';
import type { ApiContext } from '../context.ts';
import type { Exchange } from '../exchange.ts';

export function nameOf(exchange: Exchange): string {
  return familiarName(exchange.parameter('name'));
}

/** Clients put the tag where they like: behind the name, or beside it. */
export function referenceOf(exchange: Exchange): string | undefined {
  const [repository, tag] = [familiarName(exchange.text('repo')), exchange.text('tag')];
  if (repository === '') return undefined;
  return tag === '' ? repository : `${repository}:${tag}`;
}

/** Lines of a Dockerfile, several to a value or one. */
export function changesOf(exchange: Exchange): string[] {
  return exchange.query
    .getAll('changes')
    .flatMap((text) => text.split('\n'))
    .filter(Boolean);
}

/** Undefined for the host's own. */
export function platformOf(exchange: Exchange): Platform | undefined {
  const text = exchange.text('platform');
  return text === '' ? undefined : parsePlatform(text);
}

/** Emits a `tag` event for each name of a new image. */
export function emitTags(context: ApiContext, id: string, names: readonly string[]): void {
  const image = context.images.inspect(id);
  for (const name of names) emitImage(context, 'tag', image, /:[^/]*$/.test(name) ? name : `${name}:latest`);
}

/** The event has the image's labels, so that filters can select by them. */
export function emitImage({ events }: ApiContext, action: string, { id, config }: Image, name = id): void {
  events.emit('image', action, id, { ...config.config?.Labels, name });
}
