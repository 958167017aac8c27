import type { HistoryEntry, ImageConfig } from '../image/index.ts';
import { valueIn } from './dockerfile/changes.ts';
import type { Settings } from './dockerfile/config.ts';
import type { Variables, WordRules } from './dockerfile/words.ts';
import type { Session } from './session.ts';

/** A stage's state after an instruction. It is immutable, because other stages may start from it. */
export interface StageState {
  /** Image whose layers are the files so far. */
  readonly image: string;
  /** The cache key of these files. */
  readonly key: string;
  readonly platform: Pick<ImageConfig, 'os' | 'architecture' | 'variant'>;
  readonly settings: Settings;
  /** ARGs of this stage and its base stages that have a value, unless a later ENV has replaced it. */
  readonly args: ReadonlyMap<string, string>;
  readonly history: readonly HistoryEntry[];
  /** RFC 3339 time of the last change of files; the image's own, so that a cached build gives the same image. */
  readonly created: string;
  /** Directories of WORKDIR that the next step makes, for the USER that was set then. */
  readonly directories: readonly { readonly path: string; readonly user: string }[];
  /** Whether steps run although the cache has their results. */
  readonly isFresh: boolean;
  /** Triggers of the base image, to run first. */
  readonly triggers: readonly string[];
}

/** Of an ARG and an ENV with the same name, the later one applies, as in BuildKit. */
export function wordRules({ escape, context }: Session, { settings, args }: StageState): WordRules {
  const variables: Variables = (name) => args.get(name) ?? valueIn(settings.config.Env, name);
  return { escape, variables, budget: context.dockerfile.budget };
}

/** The state after an instruction that changed no files. */
export function withEmptyStep(state: StageState, createdBy: string): StageState {
  const step = { created: state.created, created_by: createdBy, comment: historyComment, empty_layer: true };
  return { ...state, history: [...state.history, step] };
}

export const historyComment = 'tallship';
