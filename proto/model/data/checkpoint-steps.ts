/** What the leader has agents do for a checkpoint. manager/deployments/README.md describes the protocol. */
import type { CheckpointCopy as Copy } from '../../gen/tallship/v1/CheckpointCopy.ts';
import type { CheckpointStepRequest as Request } from '../../gen/tallship/v1/CheckpointStepRequest.ts';
import type { CheckpointStepResponse as Response } from '../../gen/tallship/v1/CheckpointStepResponse.ts';
import { label } from '../labels/table.ts';
import type { Fields, StepProtocol } from './steps.ts';

export type CheckpointCopy = Fields<Copy>;

/** Each step is idempotent. `check` only says which copies `keep` would leave out. */
export type CheckpointStep =
  | ({ readonly type: 'check' | 'keep'; readonly copies: readonly CheckpointCopy[] } & Fields<
      Request,
      'isRequired' | 'freezeTimeoutMs'
    > &
      Partial<Fields<Request, 'spared' | 'staged'>>)
  | ({ readonly type: 'discard' } & Fields<Request, 'names'>)
  | ({ readonly type: 'unguard' } & Fields<Request, 'names'>);

export type CheckpointReply = Partial<Fields<Response>>;

export const checkpointProtocol: StepProtocol<CheckpointStep, CheckpointReply> = {
  name: 'checkpoint',
  step: { name: 'CheckpointStepRequest' },
  reply: { name: 'CheckpointStepResponse' },
};

/** What a checkpoint may cost unless a label requires it. A snapshot in the pool costs nothing, whatever its size. */
export const cheapCheckpoint = {
  bytes: 4e9,
  files: 100_000,
  measureMs: 5000,
  freezeMs: 2000,
  /** How long the leader waits for a node that has no required copy. */
  totalMs: 300_000,
} as const;

export const requireCheckpointAdvice = `the label ${label.checkpoint.key}=always takes it anyway`;
