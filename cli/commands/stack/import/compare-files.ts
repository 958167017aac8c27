/** Compares the files that a deploy sends from this computer with those that the containers have under Docker. */
import { hash } from 'node:crypto';
import { listSome } from '../../../../proto/base/text/list-some.ts';
import type { StackSpecs } from '../../../../proto/model/stacks/stack-plan.ts';
import type { Snapshot } from '../../../content/snapshot.ts';
import type { Source } from '../../../content/sources.ts';
import type { DockerHost } from './docker-host.ts';
import type { DockerProject } from './docker-types.ts';
import { containersOf, placesOf } from './origins.ts';
import { hashFiles } from './survey.ts';

export interface SentFiles {
  readonly source: Source;
  readonly snapshot: Snapshot;
  /** The corresponding path on the Docker host. */
  readonly from: string;
  /** Whether Docker's containers can write to that path, although the Compose file now mounts it read-only. */
  readonly isWritable: boolean;
}

const namesMax = 4;

/** `incomplete` has the keys of the sources in which the Docker host has more files, or changes that a container may have made. They must be copied from there. */
export async function compareFiles(
  host: DockerHost,
  docker: DockerProject,
  specs: StackSpecs,
  sent: readonly SentFiles[],
): Promise<{ notes: string[]; incomplete: string[] }> {
  const mounted = secretFilesOf(docker, specs);
  const digests = await hashFiles(
    host,
    [...sent, ...mounted].map(({ from }) => from),
  );
  const notes = mounted
    .filter(({ from, data }) => digests.get(from)?.get('') !== `sha256:${hash('sha256', data)}`)
    .map(
      ({ from, kind, target }) => `${kind} ${target} is sent from this computer, and differs from ${host.name}:${from}`,
    );
  const incomplete: string[] = [];
  for (const { source, snapshot, from, isWritable } of sent) {
    const own = new Map(
      snapshot.manifest.entries.flatMap((one) => (one.type === 'file' ? [[one.path, one.digest]] : [])),
    );
    const theirs = digests.get(from) ?? new Map<string, string>();
    const missing = [...theirs.keys()].filter((name) => !own.has(name));
    const changed = [...own.keys()].filter((name) => own.get(name) !== theirs.get(name));
    const detail = source.type === 'file' ? '' : ` in ${listSome(changed, namesMax)}`;
    if (missing.length > 0 || (isWritable && changed.length > 0)) {
      const reason =
        missing.length > 0
          ? `this computer lacks ${listSome(missing, namesMax)}`
          : `it is writable there, and differs from this computer's${detail}`;
      incomplete.push(source.key);
      notes.push(`${source.name} is copied from ${host.name} and ties its services to one node, because ${reason}`);
    } else if (changed.length > 0)
      notes.push(`${source.name} is sent from this computer, and differs from ${host.name}:${from}${detail}`);
  }
  return { notes, incomplete };
}

interface SecretFile {
  readonly kind: string;
  readonly target: string;
  readonly from: string;
  readonly data: Uint8Array;
}

/** The secrets and configs that Compose has bind-mounted from files, each with the content that the stack gets. */
function secretFilesOf(docker: DockerProject, specs: StackSpecs): SecretFile[] {
  return specs.services.flatMap((spec) =>
    (['secret', 'config'] as const).flatMap((kind) =>
      spec.task.container[`${kind}s`].flatMap(({ source, target }) => {
        const data = specs[`${kind}s`].find(({ name }) => name === source)?.data;
        const mount = containersOf(docker, spec)[0]?.Mounts.find(({ Destination }) =>
          placesOf(target).includes(Destination),
        );
        return data === undefined || mount === undefined ? [] : { kind, target, from: mount.Source, data };
      }),
    ),
  );
}
