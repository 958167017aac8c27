import type { Fault, FaultKind } from '../../../proto/model/health/faults/fault.ts';
import type { Remedy } from '../../../proto/model/health/remedy.ts';
import type { Step } from '../../../proto/model/health/task-advice.ts';
import type { Deployment, Node, Service, Task } from '../../../proto/model/index.ts';
import type { View } from '../../store/index.ts';
import type { HostLiveness } from '../facts/host-probes.ts';

/** What only the leader knows, because it tests it. */
export interface Probes {
  /** What is left of a node that is down. */
  livenessOf(node: Node): HostLiveness;
  /** The repository is `in-doubt` while it is tested after a failed backup or restore. */
  repository(): 'open' | 'in-doubt' | 'unreachable';
}

/** The cluster as it is now, and the objects that a fault concerns. */
export interface Present {
  readonly view: View;
  /** Without it, no remedy gives up a node that is down or restores a backup. */
  readonly probes?: Probes | undefined;
  readonly service?: Service | undefined;
  readonly task?: Task | undefined;
  readonly deployment?: Deployment | undefined;
}

export interface Advice extends Step {
  /** What the cluster is doing, if it repairs the fault by itself. `remedy` then shows the progress. */
  readonly wait?: string;
  /** The commands to run before `remedy`. */
  readonly before?: readonly Remedy[];
  /** What prevents other ways out. */
  readonly caveats?: readonly string[];
}

/** The remedies for the kinds of one subject, best first. */
export type Remedies = {
  readonly [Kind in FaultKind]?: (fault: Fault<Kind>, present: Present) => readonly Advice[];
};
