import type { ServiceSpec } from '../../proto/gen/tallship/v1/ServiceSpec.ts';
import { programOf } from '../../proto/model/database-servers.ts';
import { optionsOf, type Service } from '../../proto/model/index.ts';
import type { View } from '../store/index.ts';
import { anonymousMountsOf } from './anonymous.ts';
import { command } from './messages.ts';

/** A new service with the image of a pruned one is that service under another name, and would start without its anonymous database. */
export function renameProblems(view: View, prunedNames: readonly string[], specs: readonly ServiceSpec[]): string[] {
  const added = specs.filter(
    ({ name }) => view.byName('SERVICE', name) === undefined && view.lookup('VOLUME', 'anonymous', name).length === 0,
  );
  const mounted = new Set(specs.flatMap(({ task }) => task.container.mounts.map(({ source }) => source)));
  const pruned = prunedNames.flatMap((name) => view.byName('SERVICE', name) ?? []);
  return pruned.flatMap((service) => {
    const { name } = service.spec;
    const successor = added.find((spec) => imageNameOf(spec) === imageNameOf(service.spec));
    if (successor === undefined) return [];
    return databasesOf(service, view)
      .filter(({ source }) => !mounted.has(source))
      .map(
        ({ source, mount }) =>
          `service ${successor.name} would start without the database that ${name} keeps in an anonymous volume; mount the external volume ${source} at ${mount.target}, or run ${command('service', 'rm', name)} first to start empty`,
      );
  });
}

function imageNameOf({ task }: ServiceSpec): string {
  return programOf({ image: task.container.image, argv: [], env: [], isOneOff: false });
}

function databasesOf(service: Service, view: View): ReturnType<typeof anonymousMountsOf> {
  const { name: serviceName, labels, task: spec } = service.spec;
  const owner = { serviceId: service.id, serviceName, labels, spec, options: optionsOf(service) };
  const slots = new Set(
    view.lookup('VOLUME', 'anonymous', serviceName).flatMap(({ anonymous }) => anonymous?.slot ?? []),
  );
  return [...slots].flatMap((slot) => anonymousMountsOf({ ...owner, slot }, view));
}
