import type { Fault, FaultKind } from '../../../proto/model/health/faults/fault.ts';
import type { Remedy } from '../../../proto/model/health/remedy.ts';
import type { Deployment, Service, Task } from '../../../proto/model/index.ts';
import type { View } from '../../store/index.ts';

/** The cluster as it is now, and the objects that a fault concerns. */
export interface Present {
  readonly view: View;
  readonly service?: Service | undefined;
  readonly task?: Task | undefined;
  readonly deployment?: Deployment | undefined;
}

/** A remedy, and what the user must know to use it. */
export interface Advice {
  readonly remedy: Remedy;
  /** A clause that is appended to the cause, such as what the command gives up, or a step that is no command. */
  readonly hint?: string;
  /** What the cluster is doing, if it repairs the fault by itself. `remedy` then shows the progress. */
  readonly wait?: string;
  /** The ID of the task whose log probably has the cause. */
  readonly logSource?: string;
}

/** The remedies for the kinds of one subject, best first. */
export type Remedies = {
  readonly [Kind in FaultKind]?: (fault: Fault<Kind>, present: Present) => readonly Advice[];
};
