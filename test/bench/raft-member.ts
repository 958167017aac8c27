import { readFileSync } from 'node:fs';
import { json } from 'node:stream/consumers';
import {
  openRaft,
  type AppliedEntry,
  type RaftNode,
  type RaftStart,
  type StateMachine,
} from '../../manager/raft/index.ts';
import { cipherOf } from '../../proto/base/cipher.ts';
import { createLog } from '../../proto/base/index.ts';
import { serve, TlsListener, type Credentials } from '../../proto/rpc/index.ts';
import { decodePair, encodePair, serveKv } from './raft-kv.ts';

/**
 * One member of the bench as a process of its own: `raft-member.ts FILE` with a `MemberConfig` as JSON. It tells on
 * standard output when it leads.
 */
export interface MemberConfig {
  readonly nodeId: string;
  readonly directory: string;
  readonly address: string;
  readonly clientAddress: string;
  readonly dataKeys?: readonly string[];
  readonly start: RaftStart;
  readonly credentials: Credentials;
}

class Pairs implements StateMachine {
  readonly #pairs = new Map<string, Uint8Array>();

  get(key: string): Uint8Array | undefined {
    return this.#pairs.get(key);
  }

  apply(entries: readonly AppliedEntry[]): void {
    for (const { data } of entries) {
      const { key, value } = decodePair(data);
      this.#pairs.set(key, value);
    }
  }

  async *capture(): AsyncGenerator<Uint8Array> {
    yield Buffer.from(
      JSON.stringify([...this.#pairs].map(([key, value]) => [key, Buffer.from(value).toString('latin1')])),
    );
  }

  async restore(chunks: AsyncIterable<Uint8Array>): Promise<void> {
    const pairs = (await json(chunks)) as [string, string][];
    this.#pairs.clear();
    for (const [key, value] of pairs) this.#pairs.set(key, Buffer.from(value, 'latin1'));
  }
}

/** Answers clients: a write once it is committed and applied here, a read once this state holds all that was committed before. */
function answerWith(raft: RaftNode, pairs: Pairs): Parameters<typeof serveKv>[1] {
  return async (call, request) => {
    if (call === 'Put') {
      await raft.propose(request);
      return Buffer.alloc(0);
    }
    await raft.linearizableRead();
    const { key } = decodePair(request);
    return encodePair(key, pairs.get(key));
  };
}

async function main(file: string): Promise<void> {
  const config = JSON.parse(readFileSync(file, 'utf8')) as MemberConfig;
  const pairs = new Pairs();
  const raft = await openRaft({
    ...config,
    cipher: cipherOf(config.dataKeys),
    clusterId: 'bench',
    stateMachine: pairs,
    credentials: () => config.credentials,
    log: createLog({ component: config.nodeId, level: process.env['RAFT_LOG'] ?? 'error' }),
    onFailure: () => process.exit(1),
  });
  const onError = (method: string, error: unknown): void => console.error(method, error);
  const listener = new TlsListener(config.credentials);
  await serve({ address: config.address, listener, services: { RaftTransport: raft.service }, onError });
  serveKv(config.clientAddress, answerWith(raft, pairs));
  let told = '';
  setInterval(() => {
    const { leading, members } = raft.status();
    const reached = members.filter(({ voter, progress }) => voter && progress?.reachable === true);
    const text = leading ? `leads ${reached.length}` : 'follows';
    if (text !== told) console.log(text);
    told = text;
  }, 100);
}

await main(process.argv[2] ?? '');
