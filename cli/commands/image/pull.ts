import { Command } from 'commander';
import { AppError } from '../../../proto/rpc/error.ts';
import type { Context } from '../../context.ts';
import { note, print } from '../../base/io.ts';
import { LiveLines } from '../../output/live-lines.ts';
import { authHeader } from './credentials.ts';
import { withTag } from './names.ts';

export interface ProgressLine {
  readonly id?: string;
  readonly status?: string;
  readonly progress?: string;
  readonly stream?: string;
  readonly error?: string;
  readonly aux?: { readonly ID?: string; readonly Digest?: string };
}

export interface PullFlags {
  readonly platform?: string;
  readonly quiet?: boolean;
  readonly allTags?: boolean;
  /** Prints the progress to standard error, because standard output belongs to the program that the image is pulled for. */
  readonly toStderr?: boolean;
}

export async function pullImage(context: Context, image: string, flags: PullFlags = {}): Promise<void> {
  const engine = await context.engine();
  const lines = engine.lines<ProgressLine>('POST', '/images/create', {
    query: { fromImage: withTag(image), platform: flags.platform },
    headers: authHeader(context.io, image),
  });
  const write = flags.toStderr ? note : print;
  await showProgress(context, lines, flags.quiet ?? false, write);
}

/**
 * Shows the progress of a pull, push or build. Each layer has a line that is redrawn in place; other messages are printed once. Throws the
 * errors that the stream reports.
 */
export async function showProgress(
  { io }: Context,
  lines: AsyncIterable<ProgressLine>,
  quiet: boolean,
  write: typeof print = print,
): Promise<void> {
  using live = new LiveLines(io);
  const parts = new Map<string, string>();
  for await (const { id, status = '', progress, stream, error } of lines) {
    if (error !== undefined) throw new AppError('failedPrecondition', error);
    if (quiet) continue;
    if (stream !== undefined || id === undefined || id === '') {
      // A message ends the list of layers above it.
      live.keep();
      parts.clear();
    }
    if (stream !== undefined) {
      io.stdout.write(stream);
    } else if (id === undefined || id === '') {
      if (status !== '') write(io, status);
    } else {
      // Without a terminal, print status changes but not byte counts.
      parts.set(id, `${id}: ${status}${progress === undefined || !live.isLive ? '' : ` ${progress}`}`);
      live.show([...parts.values()]);
    }
  }
}

export function pullCommand(context: Context): Command {
  return new Command('pull')
    .description('Pull images from a registry')
    .argument('<image...>')
    .option('--platform <platform>', 'image platform, such as linux/arm64')
    .option('-q, --quiet', 'print only the name')
    .action(async (images: string[], flags: PullFlags) => {
      for (const image of images) {
        await pullImage(context, image, flags);
        print(context.io, withTag(image));
      }
    });
}
