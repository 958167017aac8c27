import { stat } from 'node:fs/promises';
import * as z from 'zod';
import { ByteReader } from '../../proto/base/streams/byte-reader.ts';
import {
  blobsOf,
  isWithin,
  manifestBytesMax,
  type ContentHost,
  type TreeManifest,
} from '../../proto/model/images/content.ts';
import { attributesOf } from '../../proto/rpc/tree-attributes.ts';
import { AppError } from '../../proto/rpc/error.ts';
import { isReadOnly } from '../../proto/rpc/rights/read-only.ts';
import { parseManifest, requireTree, type Content } from '../content/index.ts';
import { anyScope, requireImage, type Exchange, type OwnApi } from '../engine-api/index.ts';
import { readBootId } from '../host/index.ts';
import type { Membership } from '../membership/index.ts';
import { isGrantedPath, noLeavingNode, ownDigest, ownKey, requirePaths, type PathParts } from './content-rules.ts';
import { route, scoped, type AgentRoute, type ScopeRule } from './route.ts';

export interface ContentParts extends PathParts {
  readonly membership: Membership;
  readonly hasDefaultRegistry: boolean;
}

/**
 * The routes through which `stack deploy` sends built images and project files to the cluster. They are Tallship extensions to Docker's
 * API.
 */
export function contentRoutes(parts: ContentParts, context: OwnApi['context']): AgentRoute[] {
  const { content } = parts;
  const ownImage: ScopeRule = (exchange, scope) => requireImage(context, exchange.text('image'), scope);
  const ownPaths: ScopeRule = (exchange, scope) => requirePaths(parts, exchange, scope);
  return [
    scoped(
      anyScope,
      jsonRoute('read-only', 'GET', 'host', (exchange) => describeHost(parts, exchange)),
    ),
    scoped(
      ownDigest,
      jsonRoute('read-only', 'GET', 'attributes', async (exchange) =>
        attributesOf(requireTree(content.store.manifest(exchange.text('digest'))).entries),
      ),
    ),
    scoped(
      ownImage,
      jsonRoute('deployer', 'POST', 'images', (exchange) => content.addImage(exchange.text('image'))),
    ),
    scoped(
      anyScope,
      jsonRoute('deployer', 'POST', 'missing', (exchange) => listMissing(content, exchange)),
    ),
    scoped(
      anyScope,
      jsonRoute('deployer', 'POST', 'upload', (exchange) => upload(content, exchange)),
    ),
    scoped(
      ownKey,
      jsonRoute('deployer', 'POST', 'origin', (exchange) =>
        content.files.recordOrigin(exchange.text('key'), exchange.text('digest')),
      ),
    ),
    scoped(
      noLeavingNode,
      jsonRoute('deployer', 'POST', 'replicate', (exchange) => replicate(content, exchange)),
    ),
    scoped(
      ownPaths,
      jsonRoute('deployer', 'POST', 'preview', (exchange) => preview(content, exchange)),
    ),
    scoped(
      ownPaths,
      jsonRoute('deployer', 'POST', 'leftovers', (exchange) => listLeftovers(content, exchange)),
    ),
    scoped(
      ownDigest,
      jsonRoute('deployer', 'POST', 'compare', async (exchange) =>
        content.files.compare(exchange.text('digest'), (await readTree(exchange)).entries),
      ),
    ),
  ];
}

async function listMissing({ store }: Content, { body }: Exchange): Promise<string[]> {
  await using ingest = store.ingest(await new ByteReader(body).read(manifestBytesMax));
  return ingest.missing().map(({ digest }) => digest);
}

async function replicate(content: Content, exchange: Exchange): Promise<unknown> {
  const { digests } = await exchange.json(z.object({ digests: z.array(z.string()) }));
  return content.replicate(digests, exchange.text('leaving'), exchange.query.getAll('to'));
}

async function preview({ files }: Content, exchange: Exchange): Promise<unknown> {
  const tree = await readTree(exchange);
  const path = exchange.text('path');
  const root = exchange.text('root');
  return files.preview(path, tree.entries, { ...tree, root: isWithin(path, root) ? root : path });
}

async function listLeftovers({ files }: Content, exchange: Exchange): Promise<unknown> {
  const { entries } = await readTree(exchange);
  return files.leftovers(exchange.text('path'), entries, exchange.text('root'));
}

async function readTree({ body }: Exchange): Promise<TreeManifest> {
  return requireTree(parseManifest(await new ByteReader(body).read(manifestBytesMax)));
}

function jsonRoute(
  role: AgentRoute['role'],
  method: string,
  name: string,
  respond: (exchange: Exchange) => Promise<unknown>,
): AgentRoute {
  return route(role, method, `/content/${name}`, async (exchange) => exchange.send(200, await respond(exchange)));
}

async function describeHost(
  { content, membership, hasDefaultRegistry }: ContentParts,
  exchange: Exchange,
): Promise<ContentHost> {
  const { headers, scope } = exchange;
  // Only a client that may mount a path learns whether it exists on the host.
  const mayMount = scope === undefined ? !isReadOnly(headers) : isGrantedPath(scope, exchange.text('path'));
  const path = mayMount ? exchange.text('path') : '';
  return {
    nodeId: membership.member?.nodeId ?? '',
    // Keep the trailing newline, because released clients compare the value with the content of the kernel's `boot_id` file.
    bootId: `${readBootId()}\n`,
    pathId: await stat(path).then(
      ({ dev, ino }) => `${dev}:${ino}`,
      () => '',
    ),
    projectsDirectory: content.files.projectsDirectory,
    hasDefaultRegistry,
  };
}

/**
 * Stores uploaded content and returns its digest. The body is the manifest, then one byte for each of its blobs (1 if the blob is
 * included), then the included blobs.
 */
async function upload({ store }: Content, exchange: Exchange): Promise<string> {
  const size = exchange.number('manifestsize') ?? 0;
  if (size > manifestBytesMax) throw new AppError('invalid', `the manifest exceeds ${manifestBytesMax} bytes`);
  const reader = new ByteReader(exchange.body);
  await using ingest = store.ingest(await reader.read(size));
  const blobs = blobsOf(ingest.manifest);
  const included = await reader.read(blobs.length);
  await store.receive(
    blobs.filter((_, index) => included[index] === 1),
    reader,
  );
  if ((await reader.read(1)).length > 0) throw new AppError('invalid', 'unexpected data after the last blob');
  await ingest.commit();
  return ingest.digest;
}
