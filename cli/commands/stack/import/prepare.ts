/** Finds out what an import has to do, without changing anything. */
import { existsSync, realpathSync } from 'node:fs';
import { Writable } from 'node:stream';

import type { ServiceSpec } from '../../../../proto/gen/tallship/v1/ServiceSpec.ts';
import type { SyncRecords } from '../../../../proto/model/data/volume-move.ts';
import { isGlobal, normalizeSource, type Node } from '../../../../proto/model/index.ts';
import { label } from '../../../../proto/model/labels/table.ts';
import { AppError } from '../../../../proto/rpc/error.ts';
import { columnsOf } from '../../../base/io.ts';
import type { Project } from '../../../compose/project.ts';
import type { Snapshot } from '../../../content/snapshot.ts';
import type { Source } from '../../../content/sources.ts';
import { findNode } from '../../shared/nodes.ts';
import { specsOf } from '../deploy/changes.ts';
import { prepareStack, type PlanFlags, type PreparedStack } from '../deploy/prepare.ts';
import type { ReadProject } from '../read-compose.ts';
import type { Report } from '../report.ts';
import { compareFiles } from './compare-files.ts';
import { planData, type DataPlan } from './data-plan.ts';
import {
  describeImages,
  describeItems,
  describeOwnFiles,
  describePorts,
  describeServices,
  exposedServices,
  hasCompleted,
} from './differences.ts';
import { hostPortsOf, type DockerProject, type PathFacts } from './docker-types.ts';
import { applyImage, findImages, withPulledImages, type RunningImages } from './images.ts';
import { importNodes, type Import } from './node-steps.ts';
import { containersOf, findOrigins, keyOfService, originOf, type Origin, type Origins } from './origins.ts';
import { findLocalNode, placeItems, requireShares, type PlacedItem } from './placement.ts';
import { examinePaths, findHostnames, findStarters, readChangedFiles, readProject } from './survey.ts';

/** What Docker and the cluster have. */
export interface Findings {
  readonly read: ReadProject;
  readonly docker: DockerProject;
  /** The services as the Compose file has them. */
  readonly written: readonly ServiceSpec[];
  readonly origins: Origins;
  readonly paths: ReadonlyMap<string, PathFacts>;
  readonly images: RunningImages;
  readonly nodes: readonly Node[];
  /** The node that is the Docker host. */
  readonly local: Node | undefined;
  /** The node that `--node` names. */
  readonly chosen: Node | undefined;
  /** The keys of the read-only project paths in which the Docker host has something that this computer lacks. */
  readonly incomplete: readonly string[];
  /** The warnings that have been printed, because the deploy is prepared more than once. */
  readonly warnings: Set<string>;
}

export interface ImportDeploy extends PreparedStack {
  readonly data: DataPlan;
  /** The nodes' records of which project files each imported path already has. Call it once the project has stopped. */
  readonly readRecords: () => SyncRecords;
  /** The project files that are sent from this computer. */
  readonly sent: ReadonlyMap<Source, Snapshot>;
}

export interface ImportPlan extends Findings {
  readonly deploy: ImportDeploy;
  readonly items: readonly PlacedItem[];
  readonly notes: readonly string[];
}

export async function planImport(
  run: Import,
  read: ReadProject,
  flags: PlanFlags,
  report: Report,
): Promise<ImportPlan> {
  const found = await gather(run, read);
  const first = await prepareDeploy(run, found, { ...flags, dryRun: true }, report);
  const sent = [...first.sent].map(([source, snapshot]) => ({
    source,
    snapshot,
    from: factsOf(found, source)?.realPath ?? '',
    isWritable: originsOf(found, source).some(({ isWritable }) => isWritable),
  }));
  const files = await compareFiles(run.host, found.docker, first.specs, sent);
  const findings = { ...found, incomplete: files.incomplete };
  const deploy =
    files.incomplete.length === 0 ? first : await prepareDeploy(run, findings, { ...flags, dryRun: true }, report);
  await requireShares(run, findings.nodes, deploy.data.shares);
  const specs = deploy.specs.services;
  const items = await placeItems(run, deploy.data.items, { ...findings, specs });
  const notes = [
    ...describeServices(findings.docker, read.project, findings.written, findings.images),
    ...describePorts(specs, findings.nodes.length),
    ...describeItems(items),
    ...describeImages(findings.images),
    ...deploy.data.notes,
    ...(await describeHost(run, findings, items)),
    ...files.notes,
    ...exposedServices(deploy.specs).map(
      (spec) =>
        `clients can reach ${keyOfService(spec)} as soon as it starts; after a later failure, you decide whether to return to Docker`,
    ),
  ];
  return { ...findings, deploy, items, notes };
}

async function gather(run: Import, read: ReadProject): Promise<Findings> {
  const { context, host, stack } = run;
  const chosen = context.node === undefined ? undefined : await findNode(context, context.node);
  const { project, directory } = read;
  const [docker, nodes] = await Promise.all([
    readProject(host, stack, run.daemon).then((found) => withPulledImages(run, found)),
    importNodes(context),
  ]);
  const written = specsOf(project).services;
  const origins = findOrigins(docker, written, directory);
  const mounted = [...docker.containers, ...docker.others.filter(({ State }) => State.Running)].flatMap(
    ({ Mounts }) => Mounts,
  );
  const known = [
    ...[...origins.values()].flatMap((byTarget) => [...byTarget.values()]),
    ...mounted.flatMap((mount) => originOf(docker, mount) ?? []),
  ];
  const [paths, images, local] = await Promise.all([
    examinePaths(
      host,
      known.flatMap(({ path }) => [path, normalizeSource(path)]),
    ),
    findImages(run, docker, project, written),
    findLocalNode(run, nodes),
  ]);
  return { read, docker, written, origins, paths, images, nodes, local, chosen, incomplete: [], warnings: new Set() };
}

function originsOf({ origins }: Findings, { uses }: Source): Origin[] {
  return uses.flatMap(({ service, mount }) => origins.get(service.name)?.get(normalizeSource(mount.target)) ?? []);
}

/** What the Docker host has for a project path, if it is a file or a directory. */
function factsOf(findings: Findings, source: Source): PathFacts | undefined {
  return originsOf(findings, source)
    .map(({ path }) => findings.paths.get(path))
    .find((facts) => facts?.type === 'file' || facts?.type === 'directory');
}

/** Prepares the deploy of an import. The deploy's own plan is not printed, because it would show the volumes as new and empty. */
export async function prepareDeploy(
  run: Import,
  findings: Findings,
  flags: PlanFlags,
  report: Report,
): Promise<ImportDeploy> {
  const { context, daemon, host, stack } = run;
  const { docker, images, local, warnings } = findings;
  const records = new Map<string, () => string>();
  const sent = new Map<Source, Snapshot>();
  const ports = docker.containers.filter(({ State }) => State.Running).flatMap(hostPortsOf);
  const imported: PlanFlags['imported'] = {
    fields: {
      importing: { id: daemon.importId, address: host.address, exposed: [] },
      completedJobs: findings.written
        .filter((spec) => hasCompleted(docker, findings.read.project, spec))
        .map(({ name }) => name),
      ...(local && { freedPorts: { nodeId: local.id, ports } }),
    },
    host: findings.chosen ?? local,
    hasImage: (service) => images.has(service),
    read: { ...findings.read, project: adaptProject(findings.read.project, findings) },
    adaptSpec: (spec) => adaptSpec(spec, findings),
    has: (source) => factsOf(findings, source) !== undefined,
    hasMore: ({ key }) => findings.incomplete.includes(key),
    onData: (path, source, baseOf) =>
      void records.set(path, () => {
        // If this is the directory that Docker's containers use, their last writes must not count as the user's edits.
        const base = baseOf(
          existsSync(source.path) && realpathSync(source.path) === factsOf(findings, source)?.realPath,
        );
        return JSON.stringify({ digest: '', base: base ?? [], isSeedOnly: !base });
      }),
    onContent: (source, snapshot) => void sent.set(source, snapshot),
  };
  const { io } = context;
  const writerOf = (write: (text: string) => void): Writable =>
    new Writable({
      write(chunk: Buffer, _encoding, done) {
        write(chunk.toString());
        done();
      },
    });
  const stderr = writerOf((text) => {
    if (!warnings.has(text)) io.stderr.write(text);
    warnings.add(text);
  });
  context.io = {
    ...io,
    stdout: writerOf(() => undefined),
    stderr: Object.assign(stderr, { columns: columnsOf(io.stderr) }),
  };
  const prepared = await prepareStack(context, { ...flags, prune: false, imported }, { ...report, stack }).finally(
    () => (context.io = io),
  );
  const specs = prepared.specs.services;
  const data = planData({ ...findings, specs, dockerRoot: daemon.rootDirectory, prune: flags.prune === true });
  const global = specs.filter(
    ({ name, mode }) => isGlobal(mode) && data.items.some((one) => one.isWritten && one.services.includes(name)),
  );
  const errors = [
    ...data.errors,
    ...global.map(
      (spec) => `${keyOfService(spec)} has data, which can be on only one node; remove its \`mode: global\``,
    ),
  ];
  if (errors.length > 0) throw new AppError('failedPrecondition', errors.join('\n'));
  const readRecords = (): SyncRecords => Object.fromEntries([...records].map(([path, read]) => [path, read()]));
  return { ...prepared, data, readRecords, sent };
}

/** Leaves out the builds of the images that Docker has, and the check for the external volumes that the import is going to create. */
function adaptProject(project: Project, { docker, images }: Findings): Project {
  return {
    ...project,
    services: project.services.map(({ build, ...service }) =>
      build === undefined || images.has(service.spec.name ?? '') ? service : { ...service, build },
    ),
    externalVolumes: project.externalVolumes.filter((name) => !docker.volumes.some(({ Name }) => Name === name)),
  };
}

function adaptSpec(spec: ServiceSpec, { docker, images }: Findings): void {
  const image = images.get(spec.name);
  if (image !== undefined) applyImage(spec, image);
  if (isGlobal(spec.mode)) return;
  spec.replicas = Math.max(spec.replicas, containersOf(docker, spec).length);
  const hostnames = hostnamesOf(docker, spec);
  if (hostnames.length > 0) spec.labels[label.importedHostnames.key] = hostnames.join(',');
}

/** The hostnames that Docker has derived from container IDs, by slot. Empty if the service gets its hostname in another way. */
function hostnamesOf(docker: DockerProject, spec: ServiceSpec): string[] {
  const { hostname, networkMode } = spec.task.container;
  const names = containersOf(docker, spec).map(({ Config }) => Config.Hostname);
  return hostname + networkMode === '' && names.every((name) => /^[0-9a-f]{12}$/.test(name)) ? names : [];
}

/** The differences that only a look at the Docker host's files shows. */
async function describeHost(
  { host }: Import,
  findings: Findings,

  items: readonly PlacedItem[],
): Promise<string[]> {
  const { docker, written } = findings;

  const stateful = written.filter(({ name }) => items.some(({ services }) => services.includes(name)));
  const [changed, hostnames, starters] = await Promise.all([
    readChangedFiles(
      host,
      docker.containers.map(({ Id }) => Id),
    ),
    findHostnames(
      host,
      stateful.flatMap((spec) => hostnamesOf(docker, spec)),
      items.map(({ from }) => from),
    ),
    findStarters(host, docker.directory),
  ]);
  const ofHostnames = stateful.flatMap((spec) => {
    const [name = '', other] = hostnamesOf(docker, spec);
    const fact = `${keyOfService(spec)} finds its data by its hostname, which it keeps in this cluster`;
    if (!hostnames.includes(name)) return [];
    return other === undefined ? `${fact}; to keep it everywhere, add \`hostname: '${name}'\` to the service` : fact;
  });
  return [
    ...ofHostnames,
    ...docker.containers.flatMap((one) => describeOwnFiles(one, changed.get(one.Id) ?? [])),
    ...starters.map(
      (file) => `${file} on ${host.name} names the project's directory; disable it if it starts the project`,
    ),
  ];
}
