import { once } from 'node:events';
import * as z from 'zod';
import { importRoute, type ImportReply, type ImportStep } from '../../proto/model/data/import-steps.ts';
import { AppError, toAppError } from '../../proto/rpc/error.ts';
import { frame } from '../engine-api/http/streams.ts';
import type { ImportSteps } from '../worker/index.ts';
import { route, type AgentRoute } from './route.ts';

export interface ImportParts {
  readonly node: () => { readonly imports: ImportSteps } | undefined;
  readonly remapsUsers: boolean;
}

const texts = z.record(z.string(), z.string());
const sizes = z.record(z.string(), z.object({ bytes: z.number(), inodes: z.number() }));
const id = z.string().regex(/^import-[0-9a-f]{16}$/);
const [text, list] = [z.string(), z.array(z.string())];
const anonymous = z.object({ service: text, slot: z.number(), target: text }).optional();

const stepSchema: z.ZodType<ImportStep> = z.discriminatedUnion('type', [
  z.object({ id, type: z.literal('describe'), sources: list, sizes: sizes.optional() }),
  z.object({ id, type: z.literal('prepare'), sizes }),
  z.object({
    id,
    type: z.literal('fetch'),
    image: z.object({ image: text, imageContent: text, labels: texts, platform: text, registryAuth: text }),
  }),
  z.object({
    id,
    type: z.enum(['invalidate', 'receive']),
    item: text,
    pass: z.enum(['first', 'checksum', 'catchUp', 'final', 'verify']),
    original: z.object({ root: text, work: text }).optional(),
  }),
  z.object({
    id,
    type: z.literal('install'),
    items: z.array(z.object({ source: text, isFile: z.boolean(), labels: texts, anonymous })),
    inPlace: list,
    realPaths: list.optional(),
    records: texts,
  }),
  z.object({ id, type: z.literal('withdraw'), isUnserved: z.boolean() }),
  z.object({ id, type: z.enum(['reserve', 'finish']) }),
]);

/** The route of `stack import`, which is a Tallship extension to Docker's API. */
export function importStepRoute({ node, remapsUsers }: ImportParts): AgentRoute {
  return route('admin', 'POST', importRoute, async (exchange) => {
    const step = await exchange.json(stepSchema);
    const steps = node()?.imports;
    if (steps === undefined) throw new AppError('failedPrecondition', 'this host is not part of a cluster');
    if (remapsUsers && 'sizes' in step)
      throw new AppError(
        'unsupported',
        "this node remaps user IDs, so its containers could not use Docker's files; select another node with --node",
      );
    const { signal } = exchange;
    const socket = exchange.hijack('application/vnd.docker.multiplexed-stream');
    const write = async (data: Buffer): Promise<void> => {
      if (!socket.write(frame({ stream: 'stdout', data }))) await once(socket, 'drain', { signal });
    };
    const reply = await steps
      .run(step, { input: socket, write, signal })
      .catch((error: unknown): ImportReply => ({ error: toAppError(error).message }));
    // Discard the rest of the input, so that a client that is still sending gets to read the reply.
    socket.resume().end(frame({ stream: 'stderr', data: Buffer.from(JSON.stringify(reply)) }));
  });
}
