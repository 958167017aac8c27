import { join } from 'node:path';
import { Notifier, SerialQueue } from '../../proto/base/index.ts';
import type { Node } from '../../proto/model/index.ts';
import { AppError, type Credentials } from '../../proto/rpc/index.ts';
import type { Keyring } from '../encryption/keyring.ts';
import { HistoryRecord } from './history-record.ts';
import { IdentityStore, type MembershipRecord, type StoredIdentity } from './identity-store.ts';

export interface Member extends MembershipRecord {
  readonly nodeId: string;
  readonly clusterId: string;
  readonly role: 'worker' | 'manager' | 'operator';
}

/** What this host knows about its node. The parts of `Membership` share it. */
export class LocalNode {
  readonly store: IdentityStore;
  readonly history: HistoryRecord;
  /** Serializes joins, leaves, moves and role changes. Otherwise two tsmanagers could write to one log. */
  readonly queue = new SerialQueue();
  readonly renewals = new Notifier();
  record: MembershipRecord | undefined;
  identity: StoredIdentity | undefined;
  /** The leader's view of the node; undefined without a session. */
  observed: Node | undefined;
  /** Why the cluster refused this host as a copy of another. A refused host keeps the node's files, but is not a member. */
  refusal: string | undefined;

  constructor(stateDirectory: string, keyring: Keyring | undefined) {
    this.store = new IdentityStore(join(stateDirectory, 'agent'), keyring);
    this.history = new HistoryRecord(join(stateDirectory, 'agent/seen-history.json'));
  }

  get member(): Member | undefined {
    if (this.record === undefined || this.identity === undefined || this.refusal !== undefined) return undefined;
    const { nodeId, clusterId, role } = this.identity;
    return { ...this.record, nodeId, clusterId, role };
  }

  requireMember(): Member {
    return this.member ?? this.#notMember();
  }

  requireRecord(): MembershipRecord {
    return this.record ?? this.#notMember();
  }

  credentials(): Credentials {
    return this.identity?.credentials ?? this.#notMember();
  }

  saveRecord(record: MembershipRecord): Promise<void> {
    this.record = record;
    return this.store.saveRecord(record);
  }

  async saveRenewal(credentials: Credentials): Promise<void> {
    this.identity = await this.store.saveCredentials(credentials);
    this.renewals.notify();
  }

  async forget(): Promise<void> {
    this.record = this.identity = this.observed = undefined;
    await this.store.forget();
    await this.history.forget();
  }

  #notMember(): never {
    throw new AppError('failedPrecondition', this.refusal ?? 'this node is not part of a cluster');
  }
}
