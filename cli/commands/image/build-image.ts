import { hash } from 'node:crypto';
import { Readable } from 'node:stream';
import type { BuildInputs } from '../../../proto/model/images/content.ts';
import { isEqual } from '../../../proto/model/equal.ts';
import type { EngineRequest } from '../../client/engine.ts';
import { isRemoteContext, type ImageBuild, type NamedContext } from '../../compose/image-build.ts';
import type { Context } from '../../context.ts';
import { openBuildContext, packContext } from './build-context.ts';
import { forwardSshAgent, openSshAgents } from './build-ssh.ts';
import { allAuths } from './credentials.ts';
import { showProgress, type ProgressLine } from './pull.ts';

export interface BuildOptions {
  readonly squash?: boolean;
  readonly quiet?: boolean;
  /** Whether the image is built for a deploy, in which case the node may garbage-collect it once no service needs it. */
  readonly forCluster?: boolean;
  /** The stack that is being deployed, for the audit log. */
  readonly stack?: string;
  /** The IDs of images that were just built, by name. A named context that refers to such an image uses its ID, so it is never pulled. */
  readonly imageIds?: ReadonlyMap<string, string>;
  /** Collects a digest of each built image's inputs, by image ID. An older agent reports none. */
  readonly inputs?: Map<string, string>;
}

/** The inputs that Docker's classic build endpoint has no parameters for. */
interface BuildExtras {
  readonly dockerfileText?: string;
  readonly secrets: Readonly<Record<string, string>>;
  readonly contexts: Readonly<Record<string, string>>;
  readonly noCacheStages: readonly string[];
  readonly sshIds: readonly string[];
}

type BuildLine = ProgressLine & {
  readonly inputs?: BuildInputs;
  readonly ssh?: { readonly id: string; readonly ticket: string };
};

const noExtras: BuildExtras = { secrets: {}, contexts: {}, noCacheStages: [], sshIds: [] };

/** Builds on the context's node and shows the progress. Returns the image id. */
export async function buildImage(context: Context, build: ImageBuild, options: BuildOptions = {}): Promise<string> {
  using cleanup = new DisposableStack();
  const sshSockets = await openSshAgents(context.io, build.ssh ?? {}, cleanup);
  const extras: BuildExtras = {
    secrets: Object.fromEntries(
      Object.entries(build.secrets ?? {}).map(([id, data]) => [id, Buffer.from(data).toString('base64')]),
    ),
    contexts: await resolveContexts(context, build.contexts ?? {}, options),
    noCacheStages: build.noCacheStages ?? [],
    sshIds: [...sshSockets.keys()],
  };
  const { directory, dockerfile: file } = build;
  const query = queryOf(build, options);
  if (isRemoteContext(directory)) {
    const inline = file instanceof Uint8Array ? { dockerfileText: Buffer.from(file).toString() } : {};
    const remote = { ...query, remote: directory, dockerfile: typeof file === 'string' ? file : undefined };
    return await runBuild(context, withExtras({ query: remote }, { ...extras, ...inline }), sshSockets, options);
  }
  const { archive, dockerfile, dispose } = await openBuildContext(context.io, directory, file);
  cleanup.defer(dispose);
  return await runBuild(
    context,
    withExtras({ query: { ...query, dockerfile }, stream: archive }, extras),
    sshSockets,
    options,
  );
}

function queryOf(build: ImageBuild, { squash, quiet, forCluster, stack }: BuildOptions): EngineRequest['query'] {
  const ulimits = (build.ulimits ?? []).map(({ name, soft, hard }) => ({ Name: name, Soft: soft, Hard: hard }));
  return {
    t: build.tags,
    buildargs: JSON.stringify(build.args),
    labels: JSON.stringify(build.labels),
    target: build.target,
    nocache: build.noCache,
    pull: build.pull,
    squash,
    platform: build.platform,
    networkmode: build.network,
    extrahosts: build.extraHosts,
    shmsize: build.shmSizeBytes,
    ulimits: ulimits.length === 0 ? undefined : JSON.stringify(ulimits),
    q: quiet,
    forcluster: forCluster,
    stack,
  };
}

/**
 * Prepends the `BuildExtras` to the request body as JSON. A build without extras stays a plain Docker request, which agents of earlier
 * releases understand.
 */
function withExtras(request: EngineRequest, extras: BuildExtras): EngineRequest {
  if (isEqual(extras, noExtras)) return request;
  const prefix = Buffer.from(JSON.stringify(extras));
  async function* chunks(): AsyncGenerator<Buffer> {
    yield prefix;
    yield* request.stream ?? [];
  }
  const stream = Readable.from(chunks(), { objectMode: false });
  return { query: { ...request.query, extras: prefix.length }, stream };
}

/**
 * Resolves named build contexts to image references. A local directory is uploaded as an image of its files; the build cache keeps that
 * image's ID the same while the files are unchanged.
 */
async function resolveContexts(
  context: Context,
  contexts: Readonly<Record<string, NamedContext>>,
  options: BuildOptions,
): Promise<Record<string, string>> {
  const { imageIds, forCluster, stack } = options;
  const upload = (directory: string): Promise<string> => {
    const extras = { ...noExtras, dockerfileText: 'FROM scratch\nCOPY . /\n' };
    return runBuild(
      context,
      withExtras({ query: { forcluster: forCluster, stack }, stream: packContext(directory) }, extras),
      new Map(),
      options,
    );
  };
  const resolved: [string, string][] = [];
  for (const [name, { kind, source }] of Object.entries(contexts)) {
    resolved.push([name, kind === 'directory' ? await upload(source) : (imageIds?.get(source) ?? source)]);
  }
  return Object.fromEntries(resolved);
}

async function runBuild(
  context: Context,
  request: EngineRequest,
  sshSockets: ReadonlyMap<string, string>,
  { inputs: known }: BuildOptions,
): Promise<string> {
  const engine = await context.engine();
  const lines = engine.lines<BuildLine>('POST', '/build', {
    ...request,
    query: { ...request.query, inputs: known && true },
    headers: allAuths(context.io),
  });
  let id = '';
  let inputs: BuildInputs | undefined;
  async function* progress(): AsyncGenerator<ProgressLine> {
    for await (const line of lines) {
      id = line.aux?.ID ?? id;
      const socket = sshSockets.get(line.ssh?.id ?? '');
      if (line.inputs !== undefined) inputs = line.inputs;
      else if (line.ssh === undefined) yield line;
      else if (socket !== undefined) await forwardSshAgent(engine, line.ssh.ticket, socket);
    }
  }
  await showProgress(context, progress(), false);
  if (inputs === undefined) return id;
  // Identify a base image that was just built by the digest of its inputs, because its ID differs on every node.
  const images = Object.entries(inputs.images).map(([name, image]) => `${name} ${known?.get(image) ?? image}`);
  known?.set(id, hash('sha256', [inputs.digest, ...images.toSorted()].join('\n')));
  return id;
}
