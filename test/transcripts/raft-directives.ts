import type { ConfChange, MessageType, StepResult } from '../../manager/raft/core/index.ts';
import type { Cluster } from './cluster.ts';
import { checkOptions, flagOf, option, type Argument, type Directive } from './format.ts';
import { startSnapshot, type MemberOptions } from './member.ts';
import { describeEntry, describeMember, messageTypeOf, parseSteps, roleNames } from './notation.ts';
import type { Output } from './output.ts';

type Context = { readonly cluster: Cluster; readonly output: Output; readonly directive: Directive };

const directives: Readonly<Record<string, (context: Context) => void>> = {
  /** A place for a debugger to stop at. */
  _breakpoint: () => undefined,
  'add-nodes': addNodes,
  campaign: ({ cluster, directive }) => void node(cluster, directive).campaign(),
  compact,
  'deliver-msgs': deliverMessages,
  'forget-leader': ({ cluster, directive }) => void node(cluster, directive).forgetLeader(),
  'log-level': ({ output, directive }) => setLogLevel(output, directive.args[0]?.key),
  'process-ready': (context) => forEachNode(context, 'handling Ready', (id) => context.cluster.handleReady(id)),
  'process-append-thread': (context) =>
    forEachNode(context, 'processing append thread', (id) => context.cluster.handleAppend(id)),
  'process-apply-thread': (context) =>
    forEachNode(context, 'processing apply thread', (id) => context.cluster.handleApply(id)),
  propose,
  'propose-conf-change': proposeChange,
  'raft-log': ({ cluster, output, directive }) => printLog(cluster, output, first(directive)),
  'raft-state': printStates,
  'read-index': readIndex,
  'report-snapshot': reportSnapshot,
  'report-unreachable': ({ cluster, directive }) =>
    node(cluster, directive).reportUnreachable(second(cluster, directive)),
  'send-snapshot': ({ cluster, directive }) => cluster.sendSnapshot(first(directive), second(cluster, directive)),
  'set-randomized-election-timeout': ({ cluster, directive }) => {
    node(cluster, directive).electionTimeout = Number(option(directive.args, 'timeout'));
  },
  stabilize,
  status: printStatus,
  'tick-election': ({ cluster, directive }) => tick(cluster, first(directive), 'electionTicks'),
  'tick-heartbeat': ({ cluster, directive }) => tick(cluster, first(directive), 'heartbeatTicks'),
  'transfer-leadership': ({ cluster, directive }) =>
    void cluster
      .member(Number(option(directive.args, 'from')))
      .node.transferLeader(Number(option(directive.args, 'to'))),
};

/** All `key=value` arguments that there are. */
const options: Readonly<Record<string, readonly string[]>> = {
  'add-nodes': [
    'async-storage-writes',
    'checkquorum',
    'content',
    'disable-conf-change-validation',
    'disable-proposal-forwarding',
    'index',
    'inflight',
    'inflight-bytes',
    'learners',
    'max-committed-size-per-ready',
    'max-size-per-msg',
    'max-uncommitted-size',
    'prevote',
    'read-only',
    'step-down-on-removal',
    'voters',
  ],
  'deliver-msgs': ['drop', 'type'],
  'propose-conf-change': ['transition', 'v1'],
  'set-randomized-election-timeout': ['timeout'],
  stabilize: ['log-level'],
  'transfer-leadership': ['from', 'to'],
};

/** Runs a directive that drives a cluster of nodes. False if there is none of that name. */
export function runRaftDirective(context: Context): boolean {
  const { command } = context.directive;
  const run = Object.hasOwn(directives, command) ? directives[command] : undefined;
  if (run === undefined) return false;
  checkOptions(context.directive, options[command] ?? []);
  run(context);
  return true;
}

function list(args: readonly Argument[], key: string): readonly number[] {
  return (args.find((argument) => argument.key === key)?.values ?? []).map(Number);
}

/** The arguments without a value are ids. */
function ids(args: readonly Argument[]): readonly number[] {
  return args.filter((argument) => argument.values.length === 0).map((argument) => Number(argument.key));
}

function first(directive: Directive): number {
  return Number(directive.args[0]?.key);
}

/** The node that a directive about two nodes names last. */
function second(cluster: Cluster, directive: Directive): number {
  return cluster.member(Number(directive.args[1]?.key)).id;
}

function node(cluster: Cluster, directive: Directive): ReturnType<Cluster['member']>['node'] {
  return cluster.member(first(directive)).node;
}

function addNodes({ cluster, directive }: Context): void {
  const { args } = directive;
  const start = startSnapshot({
    index: Number(option(args, 'index') ?? 0),
    voters: list(args, 'voters'),
    learners: list(args, 'learners'),
    content: option(args, 'content') ?? '',
  });
  cluster.add(first(directive), start, memberOptions(args));
}

function memberOptions(args: readonly Argument[]): MemberOptions {
  const flag = (key: string): boolean => flagOf(args, key);
  const limit = (key: string): number => Number(option(args, key) ?? Infinity);
  const readOnly = option(args, 'read-only') ?? 'safe';
  if (readOnly !== 'safe' && readOnly !== 'lease-based') throw new Error(`unknown read-only mode ${readOnly}`);
  return {
    random: () => 0,
    electionTicks: 3,
    heartbeatTicks: 1,
    inflightMessagesMax: limit('inflight'),
    inflightBytesMax: limit('inflight-bytes'),
    messageBytesMax: limit('max-size-per-msg'),
    committedBytesMax: limit('max-committed-size-per-ready'),
    uncommittedBytesMax: limit('max-uncommitted-size'),
    asyncStorageWrites: flag('async-storage-writes'),
    preVote: flag('prevote'),
    checkQuorum: flag('checkquorum'),
    disableConfChangeValidation: flag('disable-conf-change-validation'),
    disableProposalForwarding: flag('disable-proposal-forwarding'),
    stepDownOnRemoval: flag('step-down-on-removal'),
    readOnly: readOnly === 'safe' ? 'safe' : 'leaseBased',
    // As the reference does it.
    hastyCandidates: true,
  };
}

function compact({ cluster, output, directive }: Context): void {
  const id = first(directive);
  const { storage } = cluster.member(id);
  const index = Number(directive.args[1]?.key);
  if (index < storage.firstIndex()) throw new Error(`everything up to ${index} has been compacted before`);
  storage.compact(index);
  printLog(cluster, output, id);
}

function deliverMessages({ cluster, output, directive }: Context): void {
  const name = option(directive.args, 'type');
  const type: MessageType | undefined = name === undefined ? undefined : messageTypeOf(name);
  const dropped = list(directive.args, 'drop');
  const both = ids(directive.args).find((id) => dropped.includes(id));
  if (both !== undefined) throw new Error(`messages to ${both} cannot be both delivered and dropped`);
  let count = 0;
  for (const { key, values } of directive.args) {
    if (values.length === 0) count += cluster.deliver(Number(key), { drop: false, type });
    if (key === 'drop') for (const id of values) count += cluster.deliver(Number(id), { drop: true, type });
  }
  if (count === 0) output.print('no messages');
}

const logLevels = ['debug', 'info', 'warn', 'error', 'fatal', 'none'];

/** Log lines are never compared, so that all levels are alike but the one that silences everything. */
function setLogLevel(output: Output, name = ''): void {
  const level = name.toLowerCase();
  if (!logLevels.includes(level)) throw new Error(`unknown log level ${name}: use one of ${logLevels.join(', ')}`);
  output.quiet = level === 'none';
}

/** The name of each node is printed only if there are several. */
function forEachNode({ output, directive }: Context, text: string, act: (id: number) => void): void {
  const chosen = ids(directive.args);
  for (const id of chosen) {
    if (chosen.length > 1) output.print(`> ${id} ${text}`);
    if (chosen.length > 1) output.indented(() => act(id));
    else act(id);
  }
}

function requireAccepted(result: StepResult): void {
  if (result !== 'accepted') throw new Error(`the proposal was refused: ${result}`);
}

function propose({ cluster, directive }: Context): void {
  const data = new TextEncoder().encode(directive.args[1]?.key ?? '');
  requireAccepted(node(cluster, directive).propose(data));
}

const transitions = { auto: 'auto', implicit: 'jointImplicit', explicit: 'jointExplicit' } as const;

function proposeChange({ cluster, directive }: Context): void {
  const name = option(directive.args, 'transition') ?? 'auto';
  if (name !== 'auto' && name !== 'implicit' && name !== 'explicit') throw new Error(`unknown transition ${name}`);
  const change: ConfChange = {
    version: flagOf(directive.args, 'v1') ? 1 : 2,
    transition: transitions[name],
    steps: parseSteps(directive.input),
    context: new Uint8Array(0),
  };
  if (change.version === 1 && (change.steps.length !== 1 || name !== 'auto')) {
    throw new Error('a change of version 1 has one step and no transition');
  }
  requireAccepted(node(cluster, directive).proposeConfChange(change));
}

function printLog(cluster: Cluster, output: Output, id: number): void {
  const { storage } = cluster.member(id);
  const low = storage.firstIndex();
  const high = storage.lastIndex();
  if (high < low) output.print(`log is empty: first index=${low}, last index=${high}`);
  for (const entry of storage.entries(low, high + 1, Infinity) ?? []) output.print(describeEntry(entry));
}

function printStates({ cluster, output }: Context): void {
  for (const member of cluster.members) {
    const { id, hardState, softState, confState } = member.node.status();
    const voter = confState.voters.includes(id) || confState.votersOutgoing.includes(id);
    const kind = voter ? '(Voter)' : '(Non-Voter)';
    output.print(`${id}: ${roleNames[softState.role]} ${kind} Term:${hardState.term} Lead:${softState.leader}`);
  }
}

function printStatus({ cluster, output, directive }: Context): void {
  for (const member of node(cluster, directive).status().members) output.print(describeMember(member));
}

function readIndex({ cluster, output, directive }: Context): void {
  const result = node(cluster, directive).readIndex(new TextEncoder().encode(directive.args[1]?.key ?? ''));
  if (result !== 'accepted') output.print(`not accepted: ${result}`);
}

/** `report-snapshot 1 3 finished`: node 1 learns how its snapshot to node 3 ended. */
function reportSnapshot({ cluster, directive }: Context): void {
  const [, to, result] = directive.args;
  node(cluster, directive).reportSnapshot(Number(to?.key), result?.key === 'finished' ? 'finished' : 'failed');
}

function stabilize({ cluster, output, directive }: Context): void {
  const before = output.quiet;
  const level = option(directive.args, 'log-level');
  if (level !== undefined) setLogLevel(output, level);
  cluster.stabilize(ids(directive.args));
  output.quiet = before;
}

function tick(cluster: Cluster, id: number, length: 'electionTicks' | 'heartbeatTicks'): void {
  const member = cluster.member(id);
  for (let done = 0; done < member.options[length]; done += 1) member.node.tick();
}
