import assert from 'node:assert/strict';
import { noLogs } from './no-logs.ts';
import { formatCapabilities, formatVersion } from '../../proto/model/cluster/format-version.ts';
import { decode, encode, toAppError, type CallContext, type Implementation } from '../../proto/rpc/index.ts';
import { createControl } from '../api/index.ts';
import type { OpenTunnel } from '../api/tunnel.ts';
import type { RaftStatus } from '../raft/index.ts';
import { createMemoryStore, type Store } from '../store/index.ts';
import type { ChangeInput } from '../../proto/gen/tallship/v1/Change.ts';
import type { CredentialScopeInput } from '../../proto/gen/tallship/v1/CredentialScope.ts';
import { asHolder, guarded } from './guarded.ts';

export const projectsDirectory = '/state/projects';

/** Calls a leader without nodes' agents, as root or as a deployer of the stacks `shop` and `shop-*`. */
export interface Caller {
  readonly control: Implementation<'Control'>;
  readonly context: CallContext;
  readonly change: (...changes: ChangeInput[]) => Promise<unknown>;
}

export interface Leader {
  readonly store: Store;
  readonly root: Caller;
  readonly deployer: (scope?: CredentialScopeInput, role?: string) => Promise<Caller>;
}

/** No program of a host listens on a port. */
const openTunnel: OpenTunnel = async () => ({
  write: async () => undefined,
  close: () => undefined,
  async *[Symbol.asyncIterator]() {
    yield { data: encode('HostReport', {}), end: true, error: '' };
  },
});

export async function startLeader(): Promise<Leader> {
  const store = createMemoryStore();
  await store.update((tx) => {
    tx.create('CLUSTER', { formatVersion, spec: { dataPathPort: 4789 } });
    const description = { hostname: 'h1', capabilities: formatCapabilities, storage: { projectsDirectory } };
    tx.create('NODE', { id: 'h1', description, status: { state: 'READY', address: '192.0.2.1' } });
  });
  return leaderOf(store);
}

export function leaderOf(store: Store): Leader {
  const unused = (): never => assert.fail('there are no logs or metrics');
  const raft = { status: () => ({ members: [] }) as unknown as RaftStatus, linearizableRead: async () => undefined };
  const services = { Control: createControl({ store, raft, openTunnel, readLogs: noLogs, readMetrics: unused }) };
  return {
    store,
    root: callerOf(guarded(services, store).Control),
    async deployer(scope, role = 'deployer') {
      const credential = { name: 'ci', role, scope: { stacks: ['shop', 'shop-*'], ...scope } };
      return callerOf((await asHolder(services, store, credential)).Control);
    },
  };
}

function callerOf(control: Implementation<'Control'>): Caller {
  const metadata = { get: () => [] };
  const context = { peer: 'local', signal: new AbortController().signal, metadata } as unknown as CallContext;
  return {
    control,
    context,
    change: (...changes) => control.Change(decode('ChangeRequest', encode('ChangeRequest', { changes })), context),
  };
}

/** The problems that a refusal lists; none if the call passes the check of its rights. */
export function refusalsOf(call: Promise<unknown>): Promise<string[]> {
  return call.then(
    () => [],
    (thrown: unknown) => {
      const { code, message } = toAppError(thrown);
      if (code === 'internal') throw thrown;
      const lines = code === 'forbidden' ? message.split('\n').slice(message.includes('\n') ? 1 : 0) : [];
      return lines.filter((line) => !line.startsWith("the admin's command"));
    },
  );
}
