import type { OpenProblem } from '../../proto/gen/tallship/v1/OpenProblem.ts';
import type { Problem } from '../../proto/gen/tallship/v1/Problem.ts';
import { isFinal, type Service } from '../../proto/model/index.ts';
import { isActive } from '../../proto/model/services/task-status.ts';
import { stackOf } from '../../proto/model/stacks/stack.ts';
import type { View } from '../store/index.ts';
import {
  asRootCause,
  asText,
  delayMsOf,
  durationText,
  severityOf,
  type Check,
  type Description,
  type Verdict,
} from './check.ts';
import { volumesOn, writesTo } from './disks.ts';
import { logScopeOf } from './log-scope.ts';
import { isAcknowledged, type FailingFinding, type Listing, type Root } from './record-findings.ts';

/**
 * How long a fault must last before it is listed. It is long enough for a task to be replaced or a proxy to start, and short enough to
 * report a fault within 30 s.
 */
const listDelayMs = 10_000;

/** How much older than its cause an entry may be, if the cause's check `isPrompt`. */
const promptMs = 60_000;

/** For this long after a service's entry has left the list, another fault of that service takes its place without a delay. */
const handOverMs = 5000;

/** A service's entry that another check covers for at most this long returns at once, and keeps its age. */
const resumeMs = 30_000;

export interface Listed {
  readonly problems: OpenProblem[];
  readonly risks: OpenProblem[];
  readonly acknowledged: OpenProblem[];
  readonly unchecked: string[];
  readonly pending: OpenProblem[];
}

interface Entry {
  readonly check: Check;
  readonly verdict: FailingFinding['verdict'];
  readonly sinceMs: number;
  /** When each currently failing part of the subject, such as a route, began to fail. */
  readonly starts: ReadonlyMap<string, number>;
  /** When this leader first saw the subject fail. */
  readonly seenAtMs: number;
  readonly listedAtMs: number;
}

/** The verdicts that are failing now, by the ID of the problem. It is not stored, so it costs no Raft write. */
export class ProblemList {
  readonly #entries = new Map<string, Entry>();
  /** Why a subject could not be checked, by the ID of its problem. */
  readonly #unchecked = new Map<string, string>();
  /**
   * In a new leader's first pass, faults are listed without a delay. It cannot tell how long they have lasted, and must not call the
   * cluster healthy while it finds out.
   */
  #isFirstPass = true;
  /**
   * The stored problems whose entries have left this leader's list, by ID, and whether the fault was seen to end. If such an entry returns,
   * its age counts from its return.
   */
  readonly #left = new Map<string, 'ended' | 'covered'>();
  /** The entries of services that have just left the list although their fault may continue under another kind, by ID. */
  readonly #handedOver = new Map<
    string,
    { readonly entry: Entry; readonly atMs: number; readonly isCovered: boolean }
  >();

  ids(): string[] {
    return [...this.#entries.keys(), ...this.#unchecked.keys()];
  }

  has(id: string, nowMs: number): boolean {
    return (this.#entries.get(id)?.listedAtMs ?? Infinity) <= nowMs;
  }

  /** When an entry that waits out its delay is going to be listed, or else `Infinity`. */
  dueAtMs(id: string, nowMs: number): number {
    return this.has(id, nowMs) ? Infinity : (this.#entries.get(id)?.listedAtMs ?? Infinity);
  }

  /** Whether a stored problem is off the list because this leader or an earlier one saw its fault end. */
  hasLeft({ id, hasLeft }: Problem, nowMs: number): boolean {
    return !this.has(id, nowMs) && (hasLeft === true || this.#left.get(id) === 'ended');
  }

  /** What must be stored for the next leader to know that a problem's entry has left the list, or has returned. */
  listingOf(stored: Problem, nowMs: number): Listing | undefined {
    const { id } = stored;
    const hasLeft = this.hasLeft(stored, nowMs);
    if (hasLeft === (stored.hasLeft === true)) return undefined;
    return hasLeft ? { id, hasLeft } : { id, hasLeft, returnedAtMs: this.#entries.get(id)?.sinceMs ?? nowMs };
  }

  record(view: View, { id, check, verdict }: { id: string; check: Check; verdict: Verdict }, nowMs: number): void {
    if (verdict.state === 'unknown' && verdict.unchecked !== undefined) this.#unchecked.set(id, verdict.unchecked);
    else this.#unchecked.delete(id);
    const isStored = view.get('PROBLEM', id) !== undefined;
    if (!isStored || this.has(id, nowMs)) this.#left.delete(id);
    if (verdict.state === 'unknown' && verdict.isCovered !== true && this.has(id, nowMs)) return;
    if (verdict.state !== 'failing' || verdict.occurrence?.end !== undefined) {
      if (isStored && this.has(id, nowMs)) this.#left.set(id, 'covered');
      if (verdict.state === 'ok' && this.#left.has(id)) this.#left.set(id, 'ended');
      this.#handOver(view, id, verdict, nowMs);
      return void this.#entries.delete(id);
    }
    this.#resume(id, nowMs);
    const seenAtMs = Math.min(this.#entries.get(id)?.seenAtMs ?? nowMs, nowMs);
    const { description } = verdict;
    const starts = this.#startsOf(view, id, description, nowMs);
    const sinceMs = verdict.occurrence?.atMs ?? description.sinceMs ?? Math.min(nowMs, ...starts.values());
    const usualMs = Math.min(check.listDelayMs ?? listDelayMs, delayMsOf(view, check, verdict));
    const delayMs = verdict.listDelayMs ?? (this.#isFirstPass ? 0 : usualMs);
    const listedAtMs = this.has(id, nowMs) ? 0 : seenAtMs + delayMs;
    this.#entries.set(id, { check, verdict, sinceMs, starts, seenAtMs, listedAtMs });
    this.#listIfSuccessor(id, nowMs);
  }

  /**
   * Remembers the entry of a service that is about to leave the list, because another check covers it or because one stage of an outage
   * is over. The next entry must not wait out its own delay, or the list would be empty in the middle of the incident.
   */
  #handOver(view: View, id: string, verdict: Verdict, nowMs: number): void {
    const entry = this.#entries.get(id);
    if (verdict.state !== 'unknown') this.#handedOver.delete(id);
    if (entry === undefined || !this.has(id, nowMs)) return;
    const { serviceIds = [], isRisk, isCritical } = entry.verdict.description;
    const isOfNode = view.get('NODE', id.slice(entry.check.kind.length + 1)) !== undefined;
    if (serviceIds.length === 0 || isOfNode || isRisk === true) return;
    if (verdict.state !== 'unknown' && !(verdict.state === 'ok' && isCritical === true)) return;
    for (const [other, { atMs }] of this.#handedOver)
      if (Math.abs(nowMs - atMs) > resumeMs) this.#handedOver.delete(other);
    this.#handedOver.set(id, { entry, atMs: nowMs, isCovered: verdict.state === 'unknown' });
    for (const other of this.#entries.keys()) this.#listIfSuccessor(other, nowMs);
  }

  /** Puts an entry back that was only covered for a moment. */
  #resume(id: string, nowMs: number): void {
    const left = this.#handedOver.get(id);
    this.#handedOver.delete(id);
    if (left?.isCovered !== true || Math.abs(nowMs - left.atMs) > resumeMs) return;
    this.#entries.set(id, left.entry);
    this.#left.delete(id);
  }

  /** Ends the delay of an entry if an entry of one of its services has just been handed over. */
  #listIfSuccessor(id: string, nowMs: number): void {
    const entry = this.#entries.get(id);
    if (entry === undefined || this.has(id, nowMs) || entry.verdict.description.isRisk === true) return;
    const { serviceIds = [] } = entry.verdict.description;
    const isSuccessor = this.#handedOver
      .values()
      .filter(({ atMs }) => Math.abs(nowMs - atMs) <= handOverMs)
      .some((left) => left.entry.verdict.description.serviceIds?.some((one) => serviceIds.includes(one)));
    if (isSuccessor) this.#entries.set(id, { ...entry, listedAtMs: 0 });
  }

  /**
   * Returns when each failing part of the subject, such as a route, began to fail. After an election, the start time comes from the stored
   * problem, unless that problem was about other parts or its entry has left the list since.
   */
  #startsOf(view: View, id: string, { parts }: Description, nowMs: number): Map<string, number> {
    const known = this.#entries.get(id)?.starts;
    const stored = known === undefined ? view.get('PROBLEM', id) : undefined;
    const isSame =
      stored !== undefined &&
      stored.hasLeft !== true &&
      !this.#left.has(id) &&
      (parts?.some((part) => stored.start.title.split(' ').includes(part)) ?? true);
    const startMs = isSame ? (stored.returnedAtMs ?? stored.start.startedAtMs) : nowMs;
    return new Map((parts ?? ['']).map((part) => [part, known?.get(part) ?? startMs]));
  }

  /** Whether a problem has been found, but has not held for long enough to be listed. */
  hasUnconfirmed(nowMs: number): boolean {
    return this.#entries
      .entries()
      .some(([id, { verdict }]) => verdict.description.isRisk !== true && !this.has(id, nowMs));
  }

  endPass(): void {
    this.#isFirstPass = false;
  }

  /** The listed entries that have the ID `name`, or else those for which `name` is `KIND/OBJECT`. */
  find(name: string, nowMs: number): FailingFinding[] {
    const all = [...this.#entries].filter(([id]) => this.has(id, nowMs));
    const exact = all.filter(([id]) => id === name);
    const named = all.filter(
      ([, { check, verdict }]) => `${check.kind}/${asText(verdict.description).object}` === name,
    );
    return (exact.length > 0 ? exact : named).map(([id, { check, verdict, sinceMs }]) => ({
      id,
      kind: check.kind,
      verdict,
      sinceMs,
    }));
  }

  /**
   * Lists the entries in the order of `checks`, which puts causes before their effects. A stack's list includes the entries of the nodes
   * that run its tasks.
   */
  list(view: View, checks: readonly Check[], { stack, nowMs }: { stack: string; nowMs: number }): Listed {
    const listed: Listed = {
      problems: [],
      risks: [],
      acknowledged: [],
      unchecked: [...new Set(this.#unchecked.values())],
      pending: stack === '' ? [] : this.#pending(view, stack, nowMs),
    };
    const open = new Map<string, Entry & { readonly problem: OpenProblem }>();
    for (const [id, entry] of this.#due(checks, nowMs)) {
      const { description: whole } = entry.verdict;
      const description = stack === '' || whole.forStack === undefined ? whole : whole.forStack(view, stack);
      if (description === undefined) continue;
      if (whole.forStack === undefined && !concerns(view, description, stack)) continue;
      const share = { ...entry, verdict: { ...entry.verdict, description } };
      const problem = describe(view, id, share, stack);
      if (isAcknowledged(view.get('PROBLEM', id), entry.verdict)) listed.acknowledged.push(problem);
      else open.set(id, { ...share, problem });
    }
    const roots = rootsOf(view, open);
    // A cause is as severe as its worst consequence. It is never a risk, so only a critical consequence can raise it.
    const critical = new Set(
      [...open].flatMap(([id, { problem }]) => (problem.severity === 'critical' ? (roots.get(id)?.id ?? id) : [])),
    );
    for (const [id, { problem }] of open) {
      const severity = critical.has(id) ? 'critical' : problem.severity;
      const root = roots.get(id);
      const entry = { ...problem, severity, ...(root !== undefined && { causedBy: root.id }) };
      listed[problem.severity === 'risk' ? 'risks' : 'problems'].push(entry);
    }
    return listed;
  }

  /** The root cause of each listed entry that has one. An acknowledged entry counts too, because it still explains its consequences. */
  roots(view: View, checks: readonly Check[], nowMs: number): Map<string, Root> {
    return rootsOf(view, new Map(this.#due(checks, nowMs)));
  }

  #pending(view: View, stack: string, nowMs: number): OpenProblem[] {
    return [...this.#entries].flatMap(([id, entry]) => {
      const { description } = entry.verdict;
      const isOwn = description.isRisk !== true && stacksOf(view, description).includes(stack);
      return isOwn && !this.has(id, nowMs) ? describe(view, id, entry, stack) : [];
    });
  }

  #due(checks: readonly Check[], nowMs: number): [string, Entry][] {
    return [...this.#entries]
      .filter(([id]) => this.has(id, nowMs))
      .toSorted(([, a], [, b]) => checks.indexOf(a.check) - checks.indexOf(b.check) || a.sinceMs - b.sinceMs);
  }
}

/** Follows each entry's chain of causes to its end. Entries without a cause among `entries` are left out. */
function rootsOf(view: View, entries: ReadonlyMap<string, Entry>): Map<string, Root> {
  const parents = new Map<string, string>();
  const rootOf = (id: string): string => {
    const parent = parents.get(id);
    return parent === undefined ? id : rootOf(parent);
  };
  const fullDisks = [...entries].filter(([, { verdict }]) => verdict.description.disk?.isFull === true);
  for (const [id, { verdict, sinceMs }] of entries) {
    const disks = fullDisks
      .filter(([, disk]) => disk.sinceMs <= sinceMs + promptMs)
      .filter(([, disk]) => isWrittenBy(view, disk.verdict.description, verdict.description))
      .map(([diskId]) => diskId);
    // A problem must not be hidden under a risk, and two entries that name each other must not form a cycle.
    const parent = [...(verdict.description.causedBy ?? []), ...disks].find((causeId) => {
      const cause = entries.get(causeId);
      if (cause === undefined || cause.verdict.description.isRisk === true || rootOf(causeId) === id) return false;
      return cause.check.isPrompt !== true || cause.sinceMs <= sinceMs + promptMs;
    });
    if (parent !== undefined) parents.set(id, parent);
  }
  const roots = new Map<string, Root>();
  for (const id of parents.keys()) {
    const root = entries.get(rootOf(id));
    if (root) roots.set(id, { id: rootOf(id), cause: asRootCause(root.check.kind, root.verdict.description) });
  }
  return roots;
}

function stacksOf(view: View, { stack, serviceIds = [] }: Description): string[] {
  if (stack !== undefined) return [stack];
  return serviceIds.flatMap((id) => stackOf(view.get('SERVICE', id)?.spec ?? { labels: {} }) ?? []);
}

/** Whether an entry belongs in a stack's list. An empty `stack` means the whole list. */
function concerns(view: View, description: Description, stack: string): boolean {
  if (stack === '' || stacksOf(view, description).includes(stack)) return true;
  return servicesOnNodes(view, description).some(({ spec }) => stackOf(spec) === stack);
}

/** The objects whose views show an entry. Its stacks are those for which `list` returns the entry. */
function affectedBy(view: View, description: Description): OpenProblem['affected'] {
  const { forStack, disk, nodeIds = [] } = description;
  const services = servicesOnNodes(view, description);
  const stacksWith = (members: readonly Service[]): string[] => members.flatMap(({ spec }) => stackOf(spec) ?? []);
  const stacks =
    forStack === undefined
      ? [...new Set([...stacksOf(view, description), ...stacksWith(services)])]
      : [...new Set(stacksWith(view.list('SERVICE')))].filter((stack) => forStack(view, stack) !== undefined);
  const volumes =
    disk === undefined ? [...(description.volumes ?? [])] : nodeIds.flatMap((nodeId) => volumesOn(view, nodeId, disk));
  if (stacks.length + services.length + volumes.length === 0) return undefined;
  return { stacks, serviceIds: services.map(({ id }) => id), volumes };
}

/** Returns an entry as clients see it. */
function describe(view: View, id: string, entry: Entry, stack: string): OpenProblem {
  const { check, verdict, sinceMs, starts } = entry;
  const { description } = verdict;
  const { serviceIds = [], nodeIds = [] } = description;
  const stacks = stacksOf(view, description);
  const isOwn = stacks.includes(stack);
  const scope = { stack: isOwn ? stack : (stacks[0] ?? ''), serviceIds: [...serviceIds], nodeIds: [...nodeIds] };
  const cause = description.cause + laterText(starts, sinceMs);
  const severity = severityOf(description);
  const { logSource, isHostUp, failedChecks } = description;
  const logScope = logScopeOf(view, description, sinceMs);
  const text = asText({ ...description, cause });
  const affected = stack === '' ? affectedBy(view, description) : undefined;
  return {
    id,
    kind: check.kind,
    severity,
    ...text,
    remedy: description.remedy,
    ...scope,
    sinceMs,
    ...(logSource !== undefined && { logSource }),
    ...(logScope !== undefined && { logScope }),
    ...(isHostUp === true && { isHostUp }),
    ...(failedChecks !== undefined && { failedChecks: { names: [...failedChecks] } }),
    ...(affected !== undefined && { affected }),
  };
}

/**
 * For an entry that is only about nodes, the services that have unfinished tasks there. A node that is down keeps its tasks' last states,
 * even after they were replaced elsewhere.
 */
function servicesOnNodes(view: View, { stack, serviceIds, nodeIds = [], disk }: Description): Service[] {
  if (stack !== undefined || serviceIds !== undefined) return [];
  const ids = nodeIds
    .flatMap((nodeId) => view.tasksOfNode(nodeId))
    .filter((task) => !isFinal(task.status.state) && (disk === undefined || writesTo(view, task, disk)))
    .map(({ serviceId }) => serviceId);
  return [...new Set(ids)].flatMap((id) => view.get('SERVICE', id) ?? []);
}

/** Whether a task on which a failing entry depends writes to a disk. A task that has ended counts only if the entry is about its failure. */
function isWrittenBy(
  view: View,
  { disk, nodeIds = [] }: Description,
  { writerIds = [], logSource }: Description,
): boolean {
  return writerIds
    .flatMap((id) => view.tasksOfService(id))
    .filter((task) => nodeIds.includes(task.nodeId) && (isActive(task) || task.id === logSource))
    .some((task) => disk !== undefined && writesTo(view, task, disk));
}

/**
 * Returns a suffix that names the part which failed last, if it did so clearly later. The problem's own start time is that of its oldest
 * part.
 */
function laterText(starts: ReadonlyMap<string, number>, sinceMs: number): string {
  const [part, atMs] = [...starts].toSorted(([, a], [, b]) => b - a)[0] ?? ['', sinceMs];
  return starts.size < 2 || atMs - sinceMs < listDelayMs
    ? ''
    : ` (${part} followed ${durationText(atMs - sinceMs)} later)`;
}
