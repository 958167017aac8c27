import type { OpenProblem } from '../../proto/gen/tallship/v1/OpenProblem.ts';
import type { Problem } from '../../proto/gen/tallship/v1/Problem.ts';
import { isFinal, type Service } from '../../proto/model/index.ts';
import { stackOf } from '../../proto/model/stacks/stack.ts';
import type { View } from '../store/index.ts';
import {
  asText,
  delayMsOf,
  durationText,
  listDelayMs,
  severityOf,
  type Check,
  type Description,
  type Verdict,
} from './check.ts';
import { volumesOn, writesTo } from './disks.ts';
import type { FailingFinding, Tree } from './finding.ts';
import { isAcknowledged } from './incidents.ts';
import { dependencyLogsOf, logScopeOf } from './log-scope.ts';
import { brokenBy, brokenServiceOf, affectedServiceOf, isLongBefore, type Need } from './needs.ts';
import { renderEntry, type Render } from './mentions.ts';
import type { Listing } from './record-findings.ts';
import { rootsOf, type Failure } from './root-causes.ts';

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

interface Reading {
  readonly stack: string;
  readonly nowMs: number;
  /** Absent if the reader may know of every service. */
  readonly render?: Render | undefined;
}

interface Entry {
  readonly check: Check;
  readonly verdict: FailingFinding['verdict'];
  readonly sinceMs: number;
  /** Whether the fault has ever been an outage or a full disk. */
  readonly wasGrave: boolean;
  /** When the fault first became an outage or a full disk, or else when it began. */
  readonly worsenedAtMs: number;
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

  /** When each entry was last seen to have a cause, by ID. It is `Infinity` until a pass finds the entry without one. */
  #explainedUntil = new Map<string, number>();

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

  /** When the first entry about something that a verdict needs or depends on is going to be listed, or else `Infinity`. */
  causeDueAtMs({ description }: FailingFinding['verdict'], nowMs: number): number {
    const { needs = [], dependencyIds = [] } = description;
    const causes = [...this.#entries.keys()].filter(
      (id) => needs.some((object) => object === brokenBy(id)) || dependencyIds.includes(brokenServiceOf(id) ?? ''),
    );
    return Math.min(...causes.map((id) => this.dueAtMs(id, nowMs)));
  }

  /** Whether there are entries about the objects, and all of them are from long before the fault with the ID `id`. */
  wereLongBroken(view: View, objects: readonly Need[], id: string, nowMs: number): boolean {
    const stored = view.get('PROBLEM', id);
    const storedMs = stored === undefined || this.hasLeft(stored, nowMs) ? nowMs : startMsOf(stored);
    const effect = this.#entries.get(id) ?? { sinceMs: storedMs };
    const wanted = new Set<Need | undefined>(objects);
    const entries = objects.length === 0 ? [] : [...this.#entries].filter(([other]) => wanted.has(brokenBy(other)));
    return entries.length > 0 && entries.every(([, entry]) => isLongBefore(entry, effect));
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
    const isGrave = description.isCritical === true || description.disk?.isFull === true;
    const known = this.#entries.get(id) ?? { wasGrave: isGrave, worsenedAtMs: sinceMs };
    const wasGrave = known.wasGrave || isGrave;
    const worsenedAtMs = isGrave && !known.wasGrave ? nowMs : Math.max(known.worsenedAtMs, sinceMs);
    this.#entries.set(id, { check, verdict, sinceMs, wasGrave, worsenedAtMs, starts, seenAtMs, listedAtMs });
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
      (stored.parts.length === 0 || stored.parts.some((part) => parts?.includes(part)));
    const startMs = isSame ? startMsOf(stored) : nowMs;
    return new Map((parts ?? ['']).map((part) => [part, known?.get(part) ?? startMs]));
  }

  /** Whether a problem has been found, but has not held for long enough to be listed. */
  hasUnconfirmed(nowMs: number): boolean {
    return this.#entries
      .entries()
      .some(([id, { verdict }]) => verdict.description.isRisk !== true && !this.has(id, nowMs));
  }

  /** The IDs of the services' problems that have begun since `sinceMs`, whether or not they are listed yet. */
  serviceFaultsSince(sinceMs: number): string[] {
    return [...this.#entries]
      .filter(([, entry]) => entry.sinceMs >= sinceMs && entry.verdict.description.isRisk !== true)
      .map(([id]) => id)
      .filter((id) => affectedServiceOf(id) !== undefined);
  }

  /** The problems of a service that show at present, by ID, whether or not they are listed yet. */
  faultsOf(serviceId: string): Map<string, Description> {
    const faults = this.#entries
      .entries()
      .filter(([id, { verdict }]) => affectedServiceOf(id) === serviceId && verdict.hasStopped !== true)
      .map(([id, { verdict }]) => [id, verdict.description] as const);
    return new Map(faults.filter(([, { isRisk }]) => isRisk !== true));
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
    return (exact.length > 0 ? exact : named).map(([id, entry]) => findingOf(id, entry));
  }

  /**
   * Lists the entries in the order of `checks`, which puts causes before their effects. A stack's list includes the entries of the nodes
   * that run its tasks.
   */
  list(view: View, checks: readonly Check[], reading: Reading): Listed {
    const { stack, nowMs } = reading;
    const listed: Listed = {
      problems: [],
      risks: [],
      acknowledged: [],
      unchecked: [...new Set(this.#unchecked.values())],
      pending: stack === '' ? [] : this.#pending(view, reading),
    };
    const open = new Map<string, Entry & { readonly problem: OpenProblem }>();
    for (const [id, entry] of this.#inOrder(checks)) {
      if (!this.has(id, nowMs)) continue;
      const { description: whole } = entry.verdict;
      const description = stack === '' || whole.forStack === undefined ? whole : whole.forStack(view, stack);
      if (description === undefined) continue;
      if (whole.forStack === undefined && !concerns(view, description, stack)) continue;
      const share = { ...entry, verdict: { ...entry.verdict, description } };
      const problem = describe(view, id, share, reading);
      if (isAcknowledged(view.get('PROBLEM', id), entry.verdict)) listed.acknowledged.push(problem);
      else open.set(id, { ...share, problem });
    }
    const roots = rootsOf(view, this.#failuresOf(open, nowMs));
    // A cause is as severe as its worst consequence. It is never a risk, so only a critical consequence can raise it.
    const critical = new Set(
      [...open].flatMap(([id, { problem }]) => (problem.severity === 'critical' ? (roots.get(id) ?? id) : [])),
    );
    for (const [id, { problem }] of open) {
      const severity = critical.has(id) ? 'critical' : problem.severity;
      const root = open.get(roots.get(id) ?? '')?.problem.id;
      const entry = { ...problem, severity, ...(root !== undefined && { causedBy: root }) };
      listed[problem.severity === 'risk' ? 'risks' : 'problems'].push(entry);
    }
    return listed;
  }

  /** The tree of each entry that has a cause or consequences, by ID. As in the list, an acknowledged entry is neither. */
  updateTrees(view: View, checks: readonly Check[], nowMs: number): Map<string, Tree> {
    if (!this.#entries.values().some(({ verdict }) => verdict.description.needs !== undefined)) {
      this.#explainedUntil.clear();
      return new Map();
    }
    const open = new Map(
      this.#inOrder(checks).filter(([id, { verdict }]) => !isAcknowledged(view.get('PROBLEM', id), verdict)),
    );
    const failures = this.#failuresOf(open, nowMs);
    const roots = rootsOf(view, failures);
    this.#explainedUntil = new Map(
      failures.map(({ id, explainedUntilMs }) => [id, roots.has(id) ? Infinity : explainedUntilMs]),
    );
    const trees = new Map<string, Tree & { readonly effects: FailingFinding[] }>();
    for (const [id, rootId] of roots) {
      const [entry, root] = [open.get(id), open.get(rootId)];
      if (entry === undefined || root === undefined) continue;
      const tree = trees.get(rootId) ?? { root: findingOf(rootId, root), effects: [] };
      if (this.has(id, nowMs)) tree.effects.push(findingOf(id, entry));
      trees.set(rootId, tree).set(id, tree);
    }
    return trees;
  }

  /** The IDs of the entries about an object that a listed problem needs. */
  needed(nowMs: number): Set<string> {
    const needs = new Set<Need | undefined>();
    for (const [id, { verdict }] of this.#entries)
      if (verdict.description.isRisk !== true && this.has(id, nowMs))
        for (const object of verdict.description.needs ?? []) if (object !== brokenBy(id)) needs.add(object);
    return new Set(needs.size === 0 ? [] : this.#entries.keys().filter((id) => needs.has(brokenBy(id))));
  }

  #failuresOf(entries: ReadonlyMap<string, Entry>, nowMs: number): Failure[] {
    return [...entries].map(([id, { check, verdict, sinceMs, worsenedAtMs }]) => ({
      id,
      worsenedAtMs,
      kind: check.kind,
      description: verdict.description,
      sinceMs,
      explainedUntilMs: Math.min(nowMs, this.#explainedUntil.get(id) ?? -Infinity),
      isListed: this.has(id, nowMs),
    }));
  }

  #pending(view: View, reading: Reading): OpenProblem[] {
    const { stack, nowMs } = reading;
    return [...this.#entries].flatMap(([id, entry]) => {
      const { description } = entry.verdict;
      const isOwn = description.isRisk !== true && stacksOf(view, description).includes(stack);
      return isOwn && !this.has(id, nowMs) ? describe(view, id, entry, reading) : [];
    });
  }

  #inOrder(checks: readonly Check[]): [string, Entry][] {
    return [...this.#entries].toSorted(
      ([, a], [, b]) => checks.indexOf(a.check) - checks.indexOf(b.check) || a.sinceMs - b.sinceMs,
    );
  }
}

function startMsOf({ returnedAtMs, start }: Problem): number {
  return returnedAtMs ?? start.startedAtMs;
}

function findingOf(id: string, { check, verdict, sinceMs }: Entry): FailingFinding {
  return { id, kind: check.kind, verdict, sinceMs };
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
  const serviceIds = [...services.map(({ id }) => id), ...(description.affectedServiceIds ?? [])];
  return stacks.length + serviceIds.length + volumes.length === 0 ? undefined : { stacks, serviceIds, volumes };
}

/** Returns an entry as clients see it. */
function describe(view: View, id: string, entry: Entry, { stack, render }: Reading): OpenProblem {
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
  const logs = dependencyLogsOf(view, description, sinceMs);
  const text = asText({ ...description, cause });
  const affected = stack === '' ? affectedBy(view, description) : undefined;
  const problem = {
    id,
    kind: check.kind,
    severity,
    ...text,
    remedy: description.remedy,
    ...scope,
    sinceMs,
    ...(logSource !== undefined && { logSource }),
    ...(logScope !== undefined && { logScope }),
    ...(logs.length > 0 && { dependencyLogs: { services: logs } }),
    ...(description.isWaiting === true && { isWaiting: true }),
    ...(isHostUp === true && { isHostUp }),
    ...(failedChecks !== undefined && { failedChecks: { names: [...failedChecks] } }),
    ...(affected !== undefined && { affected }),
  };
  return render === undefined ? problem : renderEntry(view, description, problem, render);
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
