import {
  appendThread,
  applyThread,
  decodeConfChange,
  noNode,
  type ConfChangeStep,
  type ConfState,
  type Entry,
  type HardState,
  type MemberStatus,
  type Message,
  type MessageType,
  type ProgressState,
  type Ready,
  type Role,
  type Snapshot,
} from '../../manager/raft/core/index.ts';

/** The core's values in the notation of the transcripts. */

const messageNames: Readonly<Record<MessageType, string>> = {
  propose: 'MsgProp',
  append: 'MsgApp',
  appendResponse: 'MsgAppResp',
  vote: 'MsgVote',
  voteResponse: 'MsgVoteResp',
  preVote: 'MsgPreVote',
  preVoteResponse: 'MsgPreVoteResp',
  snapshot: 'MsgSnap',
  heartbeat: 'MsgHeartbeat',
  heartbeatResponse: 'MsgHeartbeatResp',
  transferLeader: 'MsgTransferLeader',
  timeoutNow: 'MsgTimeoutNow',
  readIndex: 'MsgReadIndex',
  readIndexResponse: 'MsgReadIndexResp',
  storageAppend: 'MsgStorageAppend',
  storageAppendResponse: 'MsgStorageAppendResp',
  storageApply: 'MsgStorageApply',
  storageApplyResponse: 'MsgStorageApplyResp',
};

const entryNames: Readonly<Record<Entry['type'], string>> = {
  normal: 'EntryNormal',
  confChangeV1: 'EntryConfChange',
  confChange: 'EntryConfChangeV2',
};

export const roleNames: Readonly<Record<Role, string>> = {
  follower: 'StateFollower',
  preCandidate: 'StatePreCandidate',
  candidate: 'StateCandidate',
  leader: 'StateLeader',
};

const progressNames: Readonly<Record<ProgressState, string>> = {
  probe: 'StateProbe',
  replicate: 'StateReplicate',
  snapshot: 'StateSnapshot',
};

const operationLetters: Readonly<Record<ConfChangeStep['operation'], string>> = {
  addVoter: 'v',
  addLearner: 'l',
  remove: 'r',
  update: 'u',
};

export function messageTypeOf(name: string): MessageType {
  for (const type of Object.keys(messageNames) as MessageType[]) if (messageNames[type] === name) return type;
  throw new Error(`unknown message type ${name}`);
}

/** `v1 l2 r3 u4`. */
export function parseSteps(text: string): readonly ConfChangeStep[] {
  return text
    .split(/\s+/)
    .filter((word) => word !== '')
    .map((word) => {
      const operation = (['addVoter', 'addLearner', 'remove', 'update'] as const).find(
        (name) => operationLetters[name] === word[0],
      );
      const node = Number(word.slice(1));
      if (operation === undefined || !Number.isSafeInteger(node)) throw new Error(`cannot parse step ${word}`);
      return { operation, node };
    });
}

export function describeEntry(entry: Entry): string {
  const head = `${entry.term}/${entry.index} ${entryNames[entry.type]}`;
  if (entry.type === 'normal') return `${head} ${quote(entry.data)}`;
  const steps = decodeConfChange(entry)?.steps ?? [];
  return [head, ...steps.map((step) => operationLetters[step.operation] + step.node)].join(' ');
}

function quote(data: Uint8Array): string {
  return JSON.stringify(new TextDecoder().decode(data));
}

/** Ids of senders and receivers are hexadecimal; everywhere else they are decimal. */
function describeNode(id: number): string {
  if (id === appendThread) return 'AppendThread';
  if (id === applyThread) return 'ApplyThread';
  return id === noNode ? 'None' : id.toString(16);
}

/** One message in as many lines as it needs, without a line end. */
export function describeMessage(message: Message): string {
  const name = messageNames[message.type];
  const head = `${describeNode(message.from)}->${describeNode(message.to)} ${name}`;
  const parts = [head, `Term:${message.term}`, `Log:${message.logTerm}/${message.index}`];
  if (message.reject) parts.push(`Rejected (Hint: ${message.rejectHint})`);
  if (message.commit !== 0) parts.push(`Commit:${message.commit}`);
  if (message.vote !== 0) parts.push(`Vote:${message.vote}`);
  let text = parts.join(' ') + describeMessageEntries(message.entries);
  if (message.snapshot !== undefined) text += `\n  Snapshot: ${describeSnapshot(message.snapshot)}`;
  if (message.responses.length > 0) text += ` Responses:[\n${indent(message.responses.map(describeMessage))}\n]`;
  return text;
}

function describeMessageEntries(entries: readonly Entry[]): string {
  const [first, second] = entries;
  if (first === undefined) return '';
  if (second === undefined) return ` Entries:[${describeEntry(first)}]`;
  return ` Entries:[\n${indent(entries.map(describeEntry))}\n]`;
}

function indent(blocks: readonly string[]): string {
  return blocks.map((block) => `  ${block.replaceAll('\n', '\n  ')}`).join('\n');
}

export function describeSnapshot({ metadata }: Snapshot): string {
  return `Index:${metadata.index} Term:${metadata.term} ConfState:${describeConfState(metadata.confState)}`;
}

function describeConfState(confState: ConfState): string {
  const list = (ids: readonly number[]): string => `[${ids.join(' ')}]`;
  return (
    `Voters:${list(confState.voters)} VotersOutgoing:${list(confState.votersOutgoing)} ` +
    `Learners:${list(confState.learners)} LearnersNext:${list(confState.learnersNext)} AutoLeave:${confState.autoLeave}`
  );
}

function describeHardState({ term, vote, commit }: HardState): string {
  return vote === 0
    ? `HardState Term:${term} Commit:${commit}`
    : `HardState Term:${term} Vote:${vote} Commit:${commit}`;
}

export function describeReady(ready: Ready): string {
  const lines: string[] = [];
  const { softState, hardState, readStates, entries, snapshot, committedEntries, messages } = ready;
  if (softState !== undefined) lines.push(`Lead:${softState.leader} State:${roleNames[softState.role]}`);
  if (hardState !== undefined) lines.push(describeHardState(hardState));
  if (readStates.length > 0) {
    const reads = readStates.map(({ index, context }) => `{${index} [${context.join(' ')}]}`);
    lines.push(`ReadStates [${reads.join(' ')}]`);
  }
  if (entries.length > 0) lines.push('Entries:', ...entries.map(describeEntry));
  if (snapshot !== undefined) lines.push(`Snapshot ${describeSnapshot(snapshot)}`);
  if (committedEntries.length > 0) lines.push('CommittedEntries:', ...committedEntries.map(describeEntry));
  if (messages.length > 0) lines.push('Messages:', ...messages.map(describeMessage));
  return lines.length === 0 ? '<empty Ready>' : [`Ready MustSync=${ready.mustSync}:`, ...lines].join('\n');
}

export function describeMember(member: MemberStatus): string {
  const parts = [`${member.id}: ${progressNames[member.state]} match=${member.match} next=${member.next}`];
  if (member.learner) parts.push('learner');
  if (member.paused) parts.push('paused');
  if (member.pendingSnapshot > 0) parts.push(`pendingSnap=${member.pendingSnapshot}`);
  if (!member.recentActive) parts.push('inactive');
  if (member.inflight > 0) parts.push(`inflight=${member.inflight}${member.inflightFull ? '[full]' : ''}`);
  return parts.join(' ');
}

/** `voters=(1 2)&&(1) learners=(3) learners_next=(1) autoleave`. */
export function describeMembership(confState: ConfState): string {
  const list = (ids: readonly number[]): string => `(${ids.join(' ')})`;
  let text = `voters=${list(confState.voters)}`;
  if (confState.votersOutgoing.length > 0) text += `&&${list(confState.votersOutgoing)}`;
  if (confState.learners.length > 0) text += ` learners=${list(confState.learners)}`;
  if (confState.learnersNext.length > 0) text += ` learners_next=${list(confState.learnersNext)}`;
  return confState.autoLeave ? `${text} autoleave` : text;
}
