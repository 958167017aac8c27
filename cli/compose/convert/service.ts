import { declaresManyTasks } from '../../../proto/model/services/pre-start.ts';
import { behaviorLabel } from '../../../proto/model/services/service-options.ts';
import { stackLabel } from '../../../proto/model/stacks/stack.ts';
import { Fields } from '../fields.ts';
import type { Conversion, ProjectService } from '../project.ts';
import type { SourcePosition, Table } from '../tree.ts';
import { convertAttachments } from './attachments.ts';
import { convertBuild } from './build.ts';
import { convertCommands } from './commands.ts';
import { convertContainer } from './container.ts';
import { convertDeployment } from './deploy.ts';
import { convertDevices } from './devices.ts';
import { convertPasswords, convertReferences, type DataDefinitions } from './files.ts';
import { convertImage } from './image.ts';
import { convertLabels } from './labels.ts';
import { convertMounts, type Volumes } from './mounts.ts';
import { serviceName } from './names.ts';
import type { NetworkDefinitions } from './networks.ts';
import { convertExposed, convertPorts } from './ports.ts';
import { convertRelations, type ServiceNames } from './relations.ts';
import { convertSecretVariables } from './secret-variables.ts';

/** The top-level sections of the file, by the names that services use. */
export interface Sections {
  readonly networks: NetworkDefinitions;
  readonly volumes: Volumes;
  readonly secrets: DataDefinitions;
  readonly configs: DataDefinitions;
  readonly services: ServiceNames;
}

/** Converts one service of the file to a spec. */
export function convertService(
  key: string,
  { at, table }: { readonly at: SourcePosition; readonly table: Table },
  sections: Sections,
  conversion: Conversion,
): ProjectService {
  const fields = new Fields(table, `services.${key}`, conversion.report, at);
  const deployment = convertDeployment(fields, conversion);
  const relations = convertRelations(fields, sections.services);
  const image = convertImage(fields, key, conversion);
  const build = convertBuild(fields, sections, conversion);
  const logging = fields.table('logging');
  const logDriver = logging && { name: logging.text('driver') ?? '', options: logging.pairs('options') };
  logging?.finish();
  const commands = convertCommands(fields, declaresManyTasks(deployment), conversion);
  const container = {
    ...image.container,
    ...convertContainer(fields, key, conversion),
    ...commands.container,
    ...convertDevices(fields, deployment.devices, conversion),
    networkMode: relations.networkMode.startsWith('service:') ? relations.networkMode : '',
    pidMode: relations.pidMode,
    ipcMode: relations.ipcMode,
    volumesFrom: relations.volumesFrom,
    exposedPorts: convertExposed(fields),
    mounts: convertMounts(fields, sections.volumes, conversion),
    secrets: convertReferences(fields, 'secret', sections.secrets, conversion),
    configs: convertReferences(fields, 'config', sections.configs, conversion),
  };
  container.secrets.push(...convertSecretVariables(fields, container, sections.secrets, conversion));
  const { attachments, canPublish } = convertAttachments(fields, { key, ...relations }, sections.networks, conversion);
  const labels = convertLabels(fields, deployment.labels, container.labels ?? {}, conversion);
  const spec = {
    name: serviceName(key, conversion),
    labels: {
      [behaviorLabel]: 'compose',
      ...convertPasswords(fields, labels.service, sections.secrets, conversion),
      ...commands.labels,
      [stackLabel]: conversion.stack,
    },
    mode: deployment.mode,
    replicas: deployment.replicas,
    update: deployment.update,
    ...(deployment.rollback === undefined ? {} : { rollback: deployment.rollback }),
    endpointMode: deployment.endpointMode,
    ports: convertPorts(fields, canPublish, conversion),
    task: {
      container: { ...container, labels: labels.container },
      limits: deployment.limits,
      reservations: deployment.reservations,
      restart: deployment.restart,
      placement: { ...deployment.placement, platforms: image.platforms },
      networks: attachments,
      ...(logDriver === undefined ? {} : { logDriver }),
    },
  };
  // Mark `profiles` as read without converting it, because the loader has already applied the profiles.
  fields.take('profiles');
  fields.finish();
  return { spec, dependsOn: relations.dependsOn, ...(build === undefined ? {} : { build }) };
}
