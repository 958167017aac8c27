import { createReadStream } from 'node:fs';
import { join } from 'node:path';
import { untilAborted, type Clock } from '../../proto/base/index.ts';
import type { ContentCommand } from '../../proto/gen/tallship/v1/ContentCommand.ts';
import type { ContentReportInput } from '../../proto/gen/tallship/v1/ContentReport.ts';
import type { ReplicationStatus } from '../../proto/gen/tallship/v1/ReplicationStatus.ts';
import { blobsOf, hasDigest, imageContentOf, type PulledImage } from '../../proto/model/images/content.ts';
import type { Task } from '../../proto/model/index.ts';
import { AppError, toAppError, type Client } from '../../proto/rpc/index.ts';
import type { ImageStore, Platform } from '../image/index.ts';
import { ContentFetcher } from './fetcher.ts';
import { ProjectFiles, type ProjectFilesOptions } from './project-files.ts';
import { ContentStore } from './store.ts';

export interface ContentOptions extends Omit<ProjectFilesOptions, 'store'> {
  readonly images: Pick<
    ImageStore,
    'exportBlobs' | 'importBlobs' | 'findBlob' | 'registryDocuments' | 'verifyPulled' | 'resolve' | 'list' | 'remove'
  >;
  readonly clock: Clock;
}

/** The current session with the leader. */
export interface ContentSession {
  readonly client: Pick<Client<'Dispatcher'>, 'fetchContent' | 'replicateContent'>;
  readonly report: (report: ContentReportInput) => void;
}

const replicateTimeoutMs = 10_000;

/** Stores, fetches and replicates this node's copies of the cluster's built images and project files. */
export class Content {
  readonly store: ContentStore;
  readonly files: ProjectFiles;
  readonly #options: ContentOptions;
  readonly #fetcher: ContentFetcher;
  readonly #closed = new AbortController();
  #session: ContentSession | undefined;

  private constructor(options: ContentOptions, store: ContentStore, files: ProjectFiles) {
    this.#options = options;
    this.store = store;
    this.files = files;
    store.onCommit = (digest) => this.#session?.report({ added: [digest] });
    this.#fetcher = new ContentFetcher({
      store,
      request: (request, signal) => this.#client.fetchContent(request, { signal }),
      findLocal: (digest) => options.images.findBlob(digest),
      clock: options.clock,
      signal: this.#closed.signal,
    });
  }

  static async open(options: ContentOptions): Promise<Content> {
    const store = await ContentStore.open(join(options.stateDirectory, 'content'));
    return new Content(options, store, await ProjectFiles.open({ ...options, store }));
  }

  get #client(): ContentSession['client'] {
    if (this.#session === undefined) throw new AppError('unavailable', 'this node is not connected to the leader');
    return this.#session.client;
  }

  /** Sets the session with the leader, and reports the content that this node holds. Pass undefined when the session ends. */
  setSession(session: ContentSession | undefined): void {
    this.#session = session;
    session?.report({ added: this.store.held() });
  }

  close(): void {
    this.#closed.abort();
  }

  apply({ hold, drop }: ContentCommand): void {
    for (const digest of drop) {
      this.#drop(digest).catch((err: unknown) => this.#options.log.warn({ err, digest }, 'failed to delete content'));
    }
    for (const digest of hold) {
      this.#fetcher.fetch(digest).then(
        () => this.#session?.report({ added: [digest] }),
        (error: unknown) => this.#session?.report({ failed: { [digest]: toAppError(error).message } }),
      );
    }
  }

  replicate(digests: string[], leavingNodeId = '', nodeIds: string[] = []): Promise<ReplicationStatus> {
    return this.#client.replicateContent({ digests, leavingNodeId, nodeIds }, { timeoutMs: replicateTimeoutMs });
  }

  /** Adds a local image to the store, where `rmi` and `image prune` cannot reach it. Returns its manifest digest. */
  addImage(reference: string): Promise<string> {
    return this.#options.images.exportBlobs(reference, async (manifest, pathOf) => {
      await using ingest = this.store.ingest(Buffer.from(JSON.stringify(manifest)));
      for (const blob of ingest.missing()) await this.store.adopt(blob, pathOf(blob.digest));
      await ingest.commit();
      return ingest.digest;
    });
  }

  /** Gets a registry's image from another node that has pulled it. The reference must have a digest. */
  pullFromNodes(reference: string, platform?: Platform): Promise<void> {
    const { images } = this.#options;
    return this.#fetcher.fetchPulled(reference, (offer) => {
      const documents = images.verifyPulled(reference, offer, platform);
      return () => images.importBlobs(reference, offer.manifest, (blob) => this.store.blobPath(blob), documents);
    });
  }

  /** Answers another node's request for blobs. `name` is a manifest's digest, or the reference of a registry's image. */
  async *read(name: string, blobs: readonly string[]): AsyncGenerator<Buffer> {
    if (!hasDigest(name)) return yield* this.store.read(name, blobs);
    const { images } = this.#options;
    const manifest = await images.exportBlobs(name, async (exported) => exported);
    if (blobs.length === 0)
      yield Buffer.from(JSON.stringify({ manifest, documents: images.registryDocuments(name) } satisfies PulledImage));
    for (const blob of blobs) {
      const path = blobsOf(manifest).some(({ digest }) => digest === blob) ? images.findBlob(blob) : undefined;
      if (path === undefined) throw new AppError('forbidden', `${blob} is not part of ${name}`);
      yield* createReadStream(path);
    }
  }

  /** Fetches the content that a task needs, and returns the task with the local image reference and local mount paths. */
  async localize(task: Task, signal: AbortSignal): Promise<Task> {
    const { container } = task.spec;
    const digest = imageContentOf(container);
    const context = { nodeId: task.nodeId, fetch: (one: string) => this.#fetcher.fetch(one) };
    const resolving = container.mounts.map(async (mount) => ({
      ...mount,
      source: await naming(
        `project files for ${mount.target}`,
        this.files.resolve(this.files.withWrittenCopy(mount, task.storage?.required), context),
      ),
    }));
    const loading =
      digest === undefined
        ? Promise.resolve(container.image)
        : naming(`image ${container.image}`, this.#loadImage(container.imageContent, digest));
    const [image, ...mounts] = await untilAborted(Promise.all([loading, ...resolving]), signal);
    return { ...task, spec: { ...task.spec, container: { ...container, image, mounts } } };
  }

  async #loadImage(reference: string, digest: string): Promise<string> {
    const { images } = this.#options;
    if (images.resolve(reference) !== undefined) return reference;
    await this.#fetcher.fetch(digest);
    const manifest = this.store.manifest(digest);
    if (manifest.kind !== 'image') throw new AppError('invalid', `content ${digest} is not an image`);
    await images.importBlobs(reference, manifest, (blob) => this.store.blobPath(blob));
    return reference;
  }

  async #drop(digest: string): Promise<void> {
    const { images, log } = this.#options;
    this.#session?.report({ removed: [digest] });
    await Promise.all([this.store.drop(digest), this.files.drop(digest)]);
    // Remove the digest reference only from images that the cluster has used or that also have a tag. Removing an image's last name deletes
    // the image, which must not happen to a user's own image.
    const removable = images
      .list()
      .filter(({ clusterUsedMs, repoTags }) => clusterUsedMs !== undefined || repoTags.length > 0);
    const names = removable.flatMap(({ repoDigests }) => repoDigests.filter((name) => name.endsWith(digest)));
    for (const name of names) {
      await images.remove(name).catch((err: unknown) => log.debug({ err, name }, 'image left for `image prune`'));
    }
  }
}

async function naming<T>(subject: string, work: Promise<T>): Promise<T> {
  try {
    return await work;
  } catch (error) {
    const { code, message } = toAppError(error);
    throw new AppError(code, `cannot get ${subject}: ${message}`, error);
  }
}
