import { sleep, type Clock } from '../../proto/base/index.ts';
import type {
  ListProblemsResponse,
  ListProblemsResponseInput,
} from '../../proto/gen/tallship/v1/ListProblemsResponse.ts';
import { quorumAdvice, quorumLostKind } from '../../proto/model/health/quorum.ts';
import { commandOf } from '../../proto/model/health/remedy.ts';
import { AppError, connect, toAppError } from '../../proto/rpc/index.ts';
import type { MembershipParts } from './membership.ts';
import { route, type AgentRoute } from './route.ts';

const answerTimeoutMs = 3000;
/** How long to wait for a manager that has a leader, because the first to answer may be the only one that is cut off. */
const secondOpinionMs = 1500;

/**
 * Lets `tsctl status` report a lost quorum on a worker. The list is empty while any manager has a leader. The route fails with
 * `unavailable` during an election.
 */
export function quorumRoute({ membership, clock }: Pick<MembershipParts, 'membership' | 'clock'>): AgentRoute {
  return route('admin', 'GET', '/tallship/quorum', async (exchange) => {
    const addresses = membership.managerAddresses;
    if (addresses.length === 0) throw new AppError('failedPrecondition', 'this host is not in a cluster');
    const clients = addresses.map((address) => connect('Quorum', { address, credentials: membership.credentials() }));
    try {
      const answers = clients.map((client) => client.listQuorumProblems({}, { timeoutMs: answerTimeoutMs }));
      const list = await chooseAnswer(answers, clock);
      exchange.send(200, list ?? describeSilence(addresses, membership.disconnectedAtMs, clock.now()));
    } finally {
      for (const client of clients) client.close();
    }
  });
}

/** Prefers the answer of a manager that has a leader to that of one without. Returns undefined if no manager answers. */
export async function chooseAnswer(
  answers: readonly Promise<ListProblemsResponse>[],
  clock: Clock,
): Promise<ListProblemsResponse | undefined> {
  const ended = new AbortController();
  const waited = sleep(clock, secondOpinionMs, ended.signal).catch(() => undefined);
  const settled = Promise.allSettled(answers);
  const ranked = answers.map(async (answer) => {
    const list = await answer;
    if (list.problems.length > 0) await Promise.race([waited, settled.then(() => sleep(clock, 0))]);
    return list;
  });
  try {
    return await Promise.any(ranked);
  } catch (error) {
    const errors = (error as AggregateError).errors.map(toAppError);
    const response = errors.find(
      ({ code, reason }) => reason === 'noLeader' || (code !== 'unavailable' && code !== 'timeout'),
    );
    if (response !== undefined) throw response;
    return undefined;
  } finally {
    ended.abort();
  }
}

/** The list of a worker that reaches no manager. A worker knows only the managers' addresses, and nothing of other hosts' tasks. */
export function describeSilence(
  addresses: readonly string[],
  disconnectedAtMs: number | undefined,
  nowMs: number,
): ListProblemsResponseInput {
  const age =
    disconnectedAtMs === undefined
      ? 'this host does not know when it last heard from a leader'
      : `this host lost its leader ${Math.round((nowMs - disconnectedAtMs) / 1000)}s ago`;
  const problem = {
    id: `${quorumLostKind}/cluster`,
    kind: quorumLostKind,
    severity: 'critical',
    object: 'cluster',
    title: `this host reaches no manager: no answer from ${addresses.join(', ')}`,
    cause:
      'the managers may be down, or only cut off from this host and still running. Any service with tasks on other hosts may be affected. ' +
      `The containers on this host keep running, unless they are fenced. ${quorumAdvice.text}`,
    command: commandOf(quorumAdvice.remedy),
    remedy: quorumAdvice.remedy,
    sinceMs: Math.round(disconnectedAtMs ?? nowMs),
  };
  return { problems: [problem], gap: `other problems cannot be checked without a leader, and ${age}` };
}
