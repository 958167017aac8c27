/**
 * Reads what `docker image inspect` does not tell if Docker uses containerd's image store, the default since Docker 29. An image's ID is
 * then the digest of its index or manifest, and its `RepoDigests` merely repeat that ID for each tag.
 */
import { familiarName } from '../../../../proto/model/images/registry.ts';
import { words, type DockerHost } from './docker-host.ts';
import type { DockerContainer, DockerImage } from './docker-types.ts';

interface StoredContainer {
  readonly ImageManifest?: { readonly digest: string } | null;
}

interface ArchiveIndex {
  readonly manifests: readonly { readonly annotations?: Readonly<Record<string, string>> }[];
}

const sourcePrefix = 'containerd.io/distribution.source.';

/**
 * Whether an image has the manifest that a container was created from. A build that changes nothing still makes a new index, because the
 * index includes an attestation with the time of the build. Docker then forgets the previous index, although the container runs on.
 */
export async function hasManifestOf(
  host: DockerHost,
  rootDirectory: string,
  container: DockerContainer,
  image: DockerImage,
): Promise<boolean> {
  const readStored = async (): Promise<StoredContainer> =>
    JSON.parse(await host.run(`cat ${words([`${rootDirectory}/containers/${container.Id}/config.v2.json`])}`));
  // Docker's API shows the manifest only from Docker 28 on.
  const manifest = container.ImageManifestDescriptor ?? (await readStored()).ImageManifest;
  if (!manifest) return false;
  const files = await host.run(`docker save ${words([image.Id])} | tar -tf -`);
  return files.split('\n').includes(`blobs/${manifest.digest.replace(':', '/')}`);
}

/** An image's `RepoDigests` as Docker's classic store has them: one for each repository that it was pulled from or pushed to. */
export async function readRepoDigests(host: DockerHost, { Id }: DockerImage): Promise<string[]> {
  const { manifests }: ArchiveIndex = JSON.parse(await host.run(`docker save ${words([Id])} | tar -xOf - index.json`));
  return manifests
    .flatMap(({ annotations = {} }) => Object.entries(annotations))
    .filter(([key]) => key.startsWith(sourcePrefix))
    .flatMap(([key, paths]) => paths.split(',').map((path) => `${key.slice(sourcePrefix.length)}/${path}`))
    .map((repository) => `${familiarName(repository)}@${Id}`);
}
