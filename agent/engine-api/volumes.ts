import * as z from 'zod';
import { AppError } from '../../proto/rpc/error.ts';
import type { Volume } from '../volume/index.ts';
import type { ApiContext } from './context.ts';
import type { Exchange } from './exchange.ts';
import { bindRoutes, type Routes } from './routes.ts';
import { map, text } from './schema.ts';
import { atLeast } from './version.ts';

const createBody = z.object({ Name: text, Driver: text, DriverOpts: map, Labels: map });

export function volumeRoutes(context: ApiContext): Routes {
  const { volumes, events } = context;
  return bindRoutes(context, {
    'GET /volumes read-only': list,
    'POST /volumes/create': create,
    'POST /volumes/prune': prune,
    'GET /volumes/{name} read-only': (_, exchange) =>
      exchange.send(200, showVolume(volumes.inspect(exchange.parameter('name')))),
    'PUT /volumes/{name}': (_, exchange) => {
      const { name } = volumes.inspect(exchange.parameter('name'));
      throw new AppError(
        'invalid',
        `volume ${name} cannot be updated: updates apply only to CSI cluster volumes, which are not supported`,
      );
    },
    'DELETE /volumes/{name}': async (_, exchange) => {
      const name = exchange.parameter('name');
      await volumes.remove(name, { mustExist: !exchange.flag('force') });
      events.emit('volume', 'destroy', name, { driver: 'local' });
      exchange.send(204);
    },
  });
}

export function showVolume(volume: Volume): object {
  return {
    CreatedAt: volume.createdAt,
    Driver: volume.driver,
    Labels: Object.keys(volume.labels).length === 0 ? null : volume.labels,
    Mountpoint: volume.path,
    Name: volume.name,
    Options: Object.keys(volume.options).length === 0 ? null : volume.options,
    Scope: 'local',
  };
}

function list({ volumes }: ApiContext, exchange: Exchange): void {
  const filters = exchange.filters(['dangling', 'driver', 'label', 'name']);
  const dangling = filters.flag('dangling');
  const found = volumes
    .list()
    .filter((volume) => filters.matches('name', volume.name) && filters.any('driver', (name) => name === volume.driver))
    .filter((volume) => filters.labels(volume.labels))
    .filter((volume) => dangling === undefined || (volumes.users(volume.name).length === 0) === dangling);
  exchange.send(200, { Volumes: found.map(showVolume), Warnings: null });
}

async function create(context: ApiContext, exchange: Exchange): Promise<void> {
  const body = await exchange.json(createBody);
  const name = body.Name ?? '';
  const known = context.volumes.list().some((volume) => volume.name === name);
  const volume = await context.volumes.ensure({
    name,
    driver: body.Driver || 'local',
    driverOptions: body.DriverOpts ?? {},
    labels: body.Labels ?? {},
  });
  if (!known) context.events.emit('volume', 'create', volume.name, { driver: volume.driver });
  exchange.send(201, showVolume(volume));
}

async function prune(context: ApiContext, exchange: Exchange): Promise<void> {
  const filters = exchange.filters(['all', 'label', 'label!']);
  const { removed, bytesReclaimed } = await context.volumes.prune({
    // Until 1.42 named volumes went too.
    all: filters.flag('all') === true || !atLeast(exchange.version, '1.42'),
    accept: (volume) => filters.labels(volume.labels),
  });
  for (const name of removed) context.events.emit('volume', 'destroy', name, { driver: 'local' });
  context.events.emitPrune('volume', bytesReclaimed);
  exchange.send(200, { VolumesDeleted: removed.length === 0 ? null : removed, SpaceReclaimed: bytesReclaimed });
}
