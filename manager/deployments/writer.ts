import type { Change } from '../../proto/gen/tallship/v1/Change.ts';
import type { DeploymentError } from '../../proto/gen/tallship/v1/DeploymentError.ts';
import type { DeploymentStep } from '../../proto/gen/tallship/v1/DeploymentStep.ts';
import type { Fault } from '../../proto/gen/tallship/v1/Fault.ts';
import type { RecordStackRevisionRequest } from '../../proto/gen/tallship/v1/RecordStackRevisionRequest.ts';
import type { Revision } from '../../proto/gen/tallship/v1/Revision.ts';
import type { ServiceSpec } from '../../proto/gen/tallship/v1/ServiceSpec.ts';
import type { Service } from '../../proto/model/index.ts';
import type { Transaction, View } from '../store/index.ts';
import type { Remainder } from './remainder.ts';

export interface RecordOptions {
  /**
   * The number of an unverified revision of the same deployment. That revision is updated with the current specs and the outcome, and no
   * new one is added.
   */
  readonly amends?: number;
  /**
   * Whether the deployment has yet to write some of its changes. It then needs a revision even if the specs still equal those of the last
   * one.
   */
  readonly isEarly?: boolean;
  /** Whether data has been replaced since the last revision. A revision is then added even if the specs are the same. */
  readonly hasNewData?: boolean;
  /** The specs as the deployment has left them. They are recorded instead of those that another client has stored since. */
  readonly ownSpecs?: readonly ServiceSpec[];
  /** When the deploy or rollback began, which is the date of its revision. Default: now. */
  readonly startedAtMs?: number;
  /** Whether the revision is unverified only because an unchanged service has not been seen to run; see `StackRevision.awaitsUnchanged`. */
  readonly awaitsUnchanged?: boolean;
  /** Why the revision is not healthy. Its sentence is the revision's error, unless the request has one. */
  readonly fault?: Fault | undefined;
}

export interface RestoreOptions {
  /** The names of the revision's services that are left as they are. */
  readonly skipped?: readonly string[];
  /** The names of the services that get new tasks even if their spec is unchanged. */
  readonly retried?: readonly string[];
  /** The names of the jobs that are written as completed. */
  readonly completed?: readonly string[];
  /** What the rollback's later steps do. */
  readonly remainder?: Remainder;
}

/** The control API's operations on stacks. A deployment writes through them, and so passes the checks of any other change. */
export interface StackWriter {
  /** Applies the changes, and returns the services that they name in their updated state. */
  change(tx: Transaction, changes: readonly Change[], remainder?: Remainder): Service[];
  /**
   * Restores a revision, and returns the stack's services in their updated state. Services in `sparedIds` are neither removed nor returned.
   */
  restore(
    tx: Transaction,
    stack: string,
    revision: number,
    sparedIds: readonly string[],
    options?: RestoreOptions,
  ): { readonly services: readonly Service[]; readonly warnings: readonly string[] };
  /** Records the stack's current specs as a revision, and returns the new history. */
  record(tx: Transaction, request: RecordStackRevisionRequest, actor: string, options: RecordOptions): Revision[];
  /** Stores the final outcome of a deploy in a revision that was still waiting for the deploy's unchanged services. */
  conclude(tx: Transaction, stack: string, revision: number, error: DeploymentError | undefined): void;
  /** Records the revision with this ID as unverified. */
  disprove(tx: Transaction, id: string, fault: Fault): void;
  /** Whether the revision's stack has the revision's specs. */
  isCurrent(view: View, revision: Revision): boolean;
  /** Records an unverified revision as healthy. */
  verify(tx: Transaction, revision: Revision): void;
  /** The names of the services whose present spec has not been seen to work. */
  unverified(view: View, stack: string, nowMs: number): string[];
  /** Simulates the steps of a rollback, and throws the error with which one of them would be refused. Returns warnings. */
  checkRollback(view: View, target: Revision, steps: readonly DeploymentStep[]): string[];
}
