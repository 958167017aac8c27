import { Fields } from '../fields.ts';
import { stackLabel, type Conversion, type Project, type ProjectService } from '../project.ts';
import { tableOf, type Report, type Table } from '../tree.ts';
import { externalName } from './external.ts';
import { convertData, type DataDefinitions } from './files.ts';
import type { Volumes } from './mounts.ts';
import { convertNetworks } from './networks.ts';
import { convertService, type Sections } from './service.ts';

/** Converts a merged file whose inactive services have been removed. */
export function convertProject(file: Table, conversion: Conversion): Project {
  const sectionOf = (name: string): Table | undefined => {
    const value = file.entries.get(name)?.value;
    return value?.kind === 'table' ? value : undefined;
  };
  const services = [...(sectionOf('services')?.entries ?? [])].flatMap(([key, { at, value }]) =>
    value.kind === 'table' ? [[key, { at, table: value }] as const] : [],
  );
  const sections: Sections = {
    networks: convertNetworks(sectionOf('networks'), conversion),
    volumes: convertVolumes(sectionOf('volumes'), conversion),
    secrets: convertData(sectionOf('secrets'), 'secret', conversion),
    configs: convertData(sectionOf('configs'), 'config', conversion),
    services: new Set(services.map(([key]) => key)),
  };
  finishTop(file, conversion);
  if (services.length === 0) conversion.report(file.at, 'there is no service to run');
  const converted = letJobsEnd(
    services.map(([key, value]) => convertService(key, value, sections, conversion)),
    file,
    conversion.report,
  );
  refuseCircles(converted, file, conversion.report);
  const used = new Set(converted.flatMap(({ spec }) => (spec.task?.networks ?? []).map(({ network }) => network)));
  return {
    name: conversion.stack,
    services: converted,
    // Compose makes only those networks that a service is in.
    networks: [...sections.networks.values()].flatMap(({ name, spec }) =>
      spec !== undefined && used.has(name) ? [spec] : [],
    ),
    secrets: specsOf(sections.secrets),
    configs: specsOf(sections.configs),
  };
}

function specsOf(definitions: DataDefinitions): Project['secrets'] {
  return [...definitions.values()].flatMap(({ spec }) => (spec === undefined ? [] : [spec]));
}

/** `version` says nothing since years; `name` and the sections have been read. */
const topKeys = ['version', 'name', 'services', 'networks', 'volumes', 'secrets', 'configs', 'include'];

function finishTop(file: Table, { report }: Conversion): void {
  for (const [key, { at }] of file.entries) {
    if (key === 'models') report(at, 'models: language models are not managed; run one as a service');
    else if (!topKeys.includes(key) && !key.startsWith('x-')) report(at, `${key}: not supported; take it out`);
  }
}

function convertVolumes(section: Table | undefined, conversion: Conversion): Volumes {
  const entries = [...(section?.entries ?? [])].map(([key, { at, value }]) => {
    const fields = new Fields(value.kind === 'table' ? value : tableOf([], at), `volumes.${key}`, conversion.report);
    const ownName = fields.text('name');
    const external = externalName(fields, ownName ?? key);
    const definition = {
      name: external ?? ownName ?? `${conversion.stack}_${key}`,
      driver: fields.text('driver') ?? '',
      options: fields.pairs('driver_opts'),
      labels: { ...fields.pairs('labels'), ...(external === undefined ? { [stackLabel]: conversion.stack } : {}) },
    };
    fields.finish();
    return [key, definition] as const;
  });
  return new Map(entries);
}

/**
 * A service that others wait for until it has completed must not be started again when it ends. That is Compose's default, though
 * not that of a cluster.
 */
function letJobsEnd(services: readonly ProjectService[], file: Table, report: Report): readonly ProjectService[] {
  const jobs = new Set(
    services.flatMap(({ dependsOn }) =>
      dependsOn.filter(({ condition }) => condition === 'completed').map(({ service }) => service),
    ),
  );
  return services.map((service) => {
    const { name = '', task } = service.spec;
    if (!jobs.has(name)) return service;
    if (task?.restart?.condition === 'RESTART_ANY') {
      report(
        file.entries.get('services')?.at ?? file.at,
        `others wait until ${name} has completed, but it is always restarted: set restart: on-failure`,
      );
    }
    const restart = { condition: 'RESTART_NONE' as const, ...task?.restart };
    return { ...service, spec: { ...service.spec, task: { ...task, restart } } };
  });
}

function refuseCircles(services: readonly ProjectService[], file: Table, report: Report): void {
  const waves = startOrder(services);
  if (waves !== undefined) return;
  report(
    file.entries.get('services')?.at ?? file.at,
    'services: these services depend on each other in a circle (depends_on)',
  );
}

/** Services in the order of their dependencies, those of one group together; undefined when they go round in a circle. */
export function startOrder(services: readonly ProjectService[]): ProjectService[][] | undefined {
  const groups: ProjectService[][] = [];
  const started = new Set<string>();
  let waiting = [...services];
  while (waiting.length > 0) {
    const ready = waiting.filter(({ dependsOn }) => dependsOn.every(({ service }) => started.has(service)));
    if (ready.length === 0) return undefined;
    groups.push(ready);
    for (const { spec } of ready) started.add(spec.name ?? '');
    waiting = waiting.filter((service) => !ready.includes(service));
  }
  return groups;
}
