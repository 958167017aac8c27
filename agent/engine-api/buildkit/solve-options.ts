import type { Readable } from 'node:stream';
import type { StepSettings } from '../../build/types.ts';
import type { Attributes } from './attributes.ts';

export interface SolveOptions {
  readonly attributes: Attributes;
  /** ID of the client's session; empty for none. */
  readonly session: string;
  /** The build context, if it was the request body. */
  readonly archive?: Readable | undefined;
  /** Resource limits for RUN steps. Limits in the attributes take precedence. */
  readonly limits?: StepSettings['limits'];
  readonly squash?: boolean;
}
