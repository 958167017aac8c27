import { AppError } from '../../../proto/rpc/error.ts';
import { findStage } from '../dockerfile/stages.ts';
import type { Stage } from '../dockerfile/stages.ts';
import type { Session } from '../session.ts';

/** Brings the result of another stage, and images by name. The build itself knows how. */
export interface Sources {
  readonly stageImage: (index: number) => Promise<string>;
  /** `stage`: the one that needs it. */
  readonly namedImage: (name: string, stage: Stage) => Promise<string>;
}

/** A pattern that matches only this path. */
export function escapeGlob(path: string): string {
  return /[*?[]/.test(path) ? path.replace(/[*?[\\]/g, '\\$&') : path;
}

/** The image that `--from` or `from=` means: a further context, an earlier stage, else an image of this host or a registry. */
export async function imageFrom(session: Session, sources: Sources, stage: Stage, name: string): Promise<string> {
  if (session.namedContexts.has(name)) return await sources.namedImage(name, stage);
  const found = findStage(session.plan.stages.slice(0, stage.index), name);
  if (found !== undefined) return await sources.stageImage(found.index);
  if (/^\d+$/.test(name) || findStage(session.plan.stages, name) !== undefined) {
    throw new AppError('invalid', `invalid from flag value ${name}: must refer to an earlier build stage`);
  }
  return await sources.namedImage(name, stage);
}
