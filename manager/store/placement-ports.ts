/**
 * A change to the store that runs in a transaction. The types in this file are the whole interface between the scheduler and
 * `manager/volumes`.
 */
import type { Node, Service, Task, VolumeUser } from '../../proto/model/index.ts';
import type { Fault } from '../../proto/model/health/faults/fault.ts';
import type { ChangeEvent } from './apply.ts';
import type { Transaction } from './transaction.ts';
import type { View } from './view.ts';

export type Write = (tx: Transaction) => void;

export interface DataRules {
  /** Notes a change in the store. Returns whether the change may let a waiting task be placed. */
  observe(event: ChangeEvent): boolean;
  begin(view: View, nowMs: number): DataPass;
}

/** The volume placement rules for one scheduling pass. */
export interface DataPass {
  /** Whether mounts, anonymous volumes or other services can affect where the tasks of this spec run. */
  constrains(task: Task): boolean;
  /** Returns the nodes that a task's data allows. `user` is the task's service, with the task's own spec. */
  constraintOf(task: Task, user: VolumeUser): DataConstraint;
  /** Whether the task would use the anonymous volumes that its predecessor has on the node. */
  reusesAnonymous(task: Task, node: Node): boolean;
  /**
   * Ties the task's slot to its volumes' copies on the node. Later constraints in the same scheduling pass take that reservation into
   * account.
   */
  reserve(task: Task, node: Node): Reservation;
  /** Returns the writes that must be stored before any of the pass's assignments. */
  finish(): Write[];
}

/** The nodes on which a task may run, given its data and the tasks that it must share a node with. */
export interface DataConstraint {
  /** The allowed nodes, or none if the task has to wait. Consecutive unconstrained tasks get the same array instance. */
  readonly nodes: readonly Node[];
  /** Why the other nodes are ruled out. It is empty if no node is ruled out. */
  readonly reason: string;
  /** The fault that `reason` describes, if there is one. */
  readonly fault?: Fault | undefined;
  /** If true, the task's predecessor must stop even though the task is still waiting for a node. */
  readonly stopFirst?: boolean;
  /** Sets of preferred node IDs, most important first. Each set narrows the choice, unless that would leave no node. */
  readonly preferences?: readonly (readonly string[])[];
  /** The other services that will have to fit on the same node as the task. */
  readonly group?: readonly VolumeUser[];
  /** The node that has the anonymous volumes of the task's slot. */
  readonly home?: Node | undefined;
}

export interface Reservation {
  /** A warning about the task's data, which becomes its status message. See `TaskStorage.warning`. */
  readonly warning: string;
  /** Stores the reservation, in the same transaction as the assignment. Throws `conflict` if the data is no longer on the node. */
  readonly commit: Write;
}

/**
 * Simulates placing tasks on a node. The returned function places one task, and returns a reason if that task does not fit beside those
 * placed before it.
 */
export type TryPlacement = (view: View, node: Node) => (task: Task, service: Service) => string | undefined;

/** Returns a function that says whether a node would take the task if it held only `others`. The rules for data are not applied. */
export type FitsBeside = (view: View, task: Task) => (node: Node, others: () => readonly Task[]) => boolean;
