import type { ObjectInput } from '../../proto/gen/tallship/v1/Object.ts';
import type { StoreActionKind } from '../../proto/gen/tallship/v1/StoreActionKind.ts';
import { fieldOfStoredKind, type StoredKind, type ObjectOfKind } from '../../proto/model/index.ts';
import { AppError, encode } from '../../proto/rpc/index.ts';
import { decodeFrozen, encodeWithRanges } from '../../proto/rpc/protocol.ts';
import { clusterVersion, encoderFor, toStored } from './encoding.ts';
import type { View } from './view.ts';

/** The content for a new object. Fields that are omitted take their defaults. */
export type NewObject<K extends StoredKind> = NonNullable<ObjectInput[(typeof fieldOfStoredKind)[K]]>;

interface PlannedAction {
  readonly kind: StoredKind;
  readonly action: StoreActionKind;
  readonly object: ObjectOfKind[StoredKind];
  bytes?: Buffer;
}

export interface TransactionContext {
  readonly now: () => number;
  readonly newId: () => string;
}

/** Collects the changes of one transaction. IDs and timestamps are generated here, before the transaction is proposed. */
export class Transaction {
  /** The state before this transaction. */
  readonly view: View;
  readonly #context: TransactionContext;
  readonly #planned = new Map<string, PlannedAction>();
  #undo: { key: string; before: PlannedAction | undefined }[] = [];

  constructor(view: View, context: TransactionContext) {
    this.view = view;
    this.#context = context;
  }

  /** The current time, as used for the timestamps of new and changed objects. */
  get nowMs(): number {
    return this.#context.now();
  }

  /** Returns an object, including this transaction's changes so far. */
  get<K extends StoredKind>(kind: K, id: string): ObjectOfKind[K] | undefined {
    const planned = this.#planned.get(kind + id);
    if (planned === undefined) return this.view.get(kind, id);
    return planned.action === 'STORE_REMOVE' ? undefined : (planned.object as ObjectOfKind[K]);
  }

  /** The objects that this transaction has created so far. */
  created<K extends StoredKind>(kind: K): ObjectOfKind[K][] {
    const own = [...this.#planned.values()].filter((one) => one.kind === kind && one.action === 'STORE_CREATE');
    return own.map(({ object }) => object as ObjectOfKind[K]);
  }

  /** Whether a later view has an object with an ID that this transaction creates, because another writer was faster. */
  createsObjectIn(later: View): boolean {
    return this.#planned
      .values()
      .some(({ kind, action, object }) => action === 'STORE_CREATE' && later.get(kind, object.id) !== undefined);
  }

  /** Creates an object and returns it with its timestamps set. An ID is generated unless `content` has one. */
  create<K extends StoredKind>(kind: K, content: NewObject<K>): ObjectOfKind[K] {
    const nowMs = this.#context.now();
    const object = { ...complete(kind, content), version: 0, createdAtMs: nowMs, updatedAtMs: nowMs };
    if (object.id === '') object.id = this.#context.newId();
    if (this.get(kind, object.id) !== undefined) {
      throw new AppError('alreadyExists', `${kind.toLowerCase()} ${object.id} already exists`);
    }
    this.#plan({ kind, action: 'STORE_CREATE', object });
    return object;
  }

  /**
   * Replaces a whole object, which must be based on the latest version. Throws `conflict` if the object has been changed or removed since.
   */
  update<K extends StoredKind>(kind: K, object: ObjectOfKind[K]): void {
    const present = this.get(kind, object.id);
    if (present === undefined || present.version !== object.version) {
      throw new AppError('conflict', `${kind.toLowerCase()} ${object.id} was modified concurrently`);
    }
    this.#replace(kind, object);
  }

  /**
   * Overwrites some fields in the latest version of an object, which suits writers that own those fields. Returns false if the object does
   * not exist.
   */
  patch<K extends StoredKind>(kind: K, id: string, fields: Partial<ObjectOfKind[K]>): boolean {
    const present = this.get(kind, id);
    if (present === undefined) return false;
    this.#replace(kind, { ...present, ...fields, id, version: present.version });
    return true;
  }

  /** Creates the object, or replaces all its fields. */
  put<K extends StoredKind>(kind: K, content: NewObject<K> & { readonly id: string }): void {
    const present = this.get(kind, content.id);
    if (present === undefined) this.create(kind, content);
    else
      this.#replace(kind, { ...complete(kind, content), version: present.version, createdAtMs: present.createdAtMs });
  }

  /** Rewrites an object unchanged, so that this transaction conflicts with any other that writes it. */
  touch(kind: StoredKind, id: string): void {
    if (this.get(kind, id) === this.view.get(kind, id)) this.patch(kind, id, {});
  }

  /** Removes an object. Returns false if it does not exist. */
  remove(kind: StoredKind, id: string): boolean {
    const present = this.get(kind, id);
    if (present === undefined) return false;
    const stored = this.view.get(kind, id);
    if (stored === undefined) this.#set(kind + id, undefined);
    else this.#plan({ kind, action: 'STORE_REMOVE', object: stored });
    return true;
  }

  /**
   * Makes the transaction fail with `conflict` unless the object still exists when it is committed. Use this when writing a reference to
   * the object.
   */
  expect<K extends StoredKind>(kind: K, id: string): void {
    const object = this.get(kind, id);
    if (object === undefined) throw new AppError('conflict', `${kind.toLowerCase()} ${id} was removed concurrently`);
    const isPlanned = this.#planned.has(kind + id);
    if (!isPlanned) this.#plan({ kind, action: 'STORE_EXPECT', object });
  }

  /** Runs `step`. If it throws, its changes are rolled back and the error is rethrown. */
  attempt(step: () => void): void {
    this.#undo = [];
    try {
      step();
    } catch (error) {
      for (const { key, before } of this.#undo.toReversed()) this.#set(key, before);
      throw error;
    }
  }

  get size(): number {
    return this.#planned.size;
  }

  /**
   * Encodes the transaction as a Raft log entry, with the changes in the order in which their objects were first touched. Only the store
   * calls this.
   */
  encode(id: string, actor?: string): Buffer {
    const actions = [...this.#planned.values()].map((action) => bytesOf(action, this.view));
    const formatVersion = clusterVersion(this.view);
    return Buffer.concat([encode('Transaction', { id, formatVersion, ...(actor && { actor }) }), ...actions]);
  }

  /** Returns the encoded size of the changes made by the last `attempt`. The store uses it to limit the size of a log entry. */
  bytesOfAttempt(): number {
    const keys = new Set(this.#undo.map(({ key }) => key));
    const planned = [...keys].flatMap((key) => this.#planned.get(key) ?? []);
    return planned.reduce((sum, action) => sum + bytesOf(action, this.view).length, 0);
  }

  #replace<K extends StoredKind>(kind: K, object: ObjectOfKind[K]): void {
    const planned = this.#planned.get(kind + object.id)?.action;
    const action = planned === 'STORE_CREATE' ? planned : 'STORE_UPDATE';
    this.#plan({ kind, action, object: { ...object, updatedAtMs: this.#context.now() } });
  }

  #plan(planned: PlannedAction): void {
    this.#set(planned.kind + planned.object.id, planned);
  }

  #set(key: string, planned: PlannedAction | undefined): void {
    this.#undo.push({ key, before: this.#planned.get(key) });
    if (planned === undefined) this.#planned.delete(key);
    else this.#planned.set(key, planned);
  }
}

/**
 * Encodes one action as a `Transaction` message and caches the result. These messages can be concatenated, because protobuf merges
 * concatenated messages.
 */
function bytesOf(planned: PlannedAction, view: View): Buffer {
  if (planned.bytes !== undefined) return planned.bytes;
  const { kind, action } = planned;
  const object = toStored(
    kind,
    planned.object,
    clusterVersion(view),
    action === 'STORE_REMOVE' || action === 'STORE_EXPECT',
  );
  planned.bytes = encoderFor(clusterVersion(view))('Transaction', { actions: [{ kind: action, object }] });
  return planned.bytes;
}

function complete<K extends StoredKind>(kind: K, content: NewObject<K>): ObjectOfKind[K] {
  const field = fieldOfStoredKind[kind];
  const filled = decodeFrozen('Object', encodeWithRanges('Object', { [field]: content } as ObjectInput))[field];
  if (filled === undefined) throw new AppError('internal', `a ${field} was not encoded`);
  return filled as ObjectOfKind[K];
}
