import type { OpenProblem } from '../../proto/gen/tallship/v1/OpenProblem.ts';
import { services, stack, type Fault, type FaultKind, type Subject } from './plan.ts';

/** One request of the visitor or the writer. */
export interface Attempt {
  /** The service that was asked, or the host if its proxy did not take the connection. */
  readonly subject: Subject;
  /** `failed` is a 5xx status, a refused write or no answer. `slow` is an answer after more than a second. */
  readonly result: 'ok' | 'failed' | 'slow';
}

/** A problem, as `tsctl status -o json` prints it, with the subjects that it names. */
export interface Entry extends Pick<OpenProblem, 'id' | 'kind' | 'title' | 'cause' | 'command' | 'wait' | 'causedBy'> {
  readonly subjects: readonly Subject[];
}

/** A message to a target of the type `json`. */
export interface Alert extends Record<'problemId' | 'event' | 'kind' | 'object' | 'title' | 'cause' | 'time', string> {
  readonly severity?: string;
  readonly effects?: readonly { readonly title: string }[];
  readonly isRisk?: boolean;
}

export interface Typed {
  readonly code: number;
  /** Standard output and standard error. */
  readonly output: string;
  /** Set if this player cannot run the command. The advice is then counted, but not judged. */
  readonly isSkipped?: boolean;
}

/**
 * A cluster with the stack of `plan.ts`, in the lab or in the simulation. It is healthy when a run starts, and has served the visitor for
 * long enough to have a past. `play` keeps calling `wait`, `visit`, `write` and `status` while `plant`, `heal` or `type` is pending.
 */
export interface Player {
  /** The faults that this player can plant. */
  readonly kinds: readonly FaultKind[];
  /** The player's clock, in milliseconds. */
  now(): number;
  wait(durationMs: number): Promise<void>;
  /** Resolves once the fault is in place. It does not wait for the end of a deploy. */
  plant(fault: Fault): Promise<void>;
  /** Removes the cause as its owner would, for example by deploying the good image. The advice may have removed it already. */
  heal(fault: Fault): Promise<void>;
  /** Whether a fault has ended without a repair, as a hung run has once its host has died and a later run has completed. Only the simulation can tell. */
  hasEnded?(fault: Fault): boolean;
  /** The requests to `web` and `auth` that ended since the last call. The visitor uses the proxy of every host that no fault took down. */
  visit(): Promise<readonly Attempt[]>;
  /** The writes that ended since the last call. The writer posts rows to `web`, which stores them in `db`, so their subject is `web`. */
  write(): Promise<readonly Attempt[]>;
  /** How many acknowledged rows `db` lacks. It is called once the faults are healed. */
  lostRows(): Promise<number>;
  /** The problems, without the risks. */
  status(): Promise<readonly Entry[]>;
  /** Types a command as it is printed, with `tsctl` in front. It answers no question, and interrupts a command that follows output. */
  type(command: string): Promise<Typed>;
}

/** The subjects that a problem names. `nameOf` translates the ID of a service or node. */
export function subjectsOf(
  { kind, cause, serviceIds, nodeIds }: Pick<OpenProblem, 'kind' | 'cause' | 'serviceIds' | 'nodeIds'>,
  nameOf: (id: string) => Subject | undefined,
): Subject[] {
  if (kind.startsWith('backup-')) return ['backups'];
  if (kind === 'notify-failing') return ['alerts'];
  if (kind === 'deploy-failed') return services.filter((name) => cause.includes(`${stack}_${name}`));
  return [...serviceIds, ...nodeIds].flatMap((id) => nameOf(id) ?? []);
}
