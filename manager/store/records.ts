import type { Config } from '../../proto/model/index.ts';
import type { Transaction } from './transaction.ts';
import type { View } from './view.ts';

/** No generated id and no valid config name starts with this. */
const recordPrefix = '~';

/** Whether an object is an internal record, which the control API hides. */
export function isRecord({ id }: { readonly id: string }): boolean {
  return id.startsWith(recordPrefix);
}

/**
 * Internal records of one type, stored as JSON in config objects with reserved ids. An older manager rejects any
 * transaction or snapshot with an unknown object kind and drops unknown fields, but it replicates a config intact.
 */
export class RecordTable<Value extends object> {
  readonly #prefix: string;
  readonly #parsed = new WeakMap<Config, Value>();

  /** An incompatible change of `Value` needs a new `type`. */
  constructor(type: string) {
    this.#prefix = `${recordPrefix}${type}:`;
  }

  /** Returns the same object for as long as the record is unchanged. */
  get(from: Pick<View, 'get'>, key: string): Value | undefined {
    const config = from.get('CONFIG', this.#idOf(key));
    return config === undefined ? undefined : this.parse(config);
  }

  list(view: View, keyPrefix = ''): Value[] {
    return view.withIdPrefix('CONFIG', this.#idOf(keyPrefix)).flatMap((config) => this.parse(config) ?? []);
  }

  /** Undefined for a config that is not a record of this table. */
  parse(config: Config): Value | undefined {
    if (!config.id.startsWith(this.#prefix)) return undefined;
    const value: Value = this.#parsed.get(config) ?? JSON.parse(Buffer.from(config.spec.data).toString());
    this.#parsed.set(config, value);
    return value;
  }

  put(tx: Transaction, key: string, value: Value): void {
    const id = this.#idOf(key);
    const spec = { name: id, labels: {}, templateDriver: '', data: Buffer.from(JSON.stringify(value)) };
    if (!tx.patch('CONFIG', id, { spec })) tx.create('CONFIG', { id, spec });
  }

  /** Rewrites a record unchanged, so that the transaction conflicts with any other that writes it. */
  touch(tx: Transaction, key: string): void {
    const id = this.#idOf(key);
    if (tx.get('CONFIG', id) === tx.view.get('CONFIG', id)) tx.patch('CONFIG', id, {});
  }

  remove(tx: Transaction, key: string): void {
    tx.remove('CONFIG', this.#idOf(key));
  }

  #idOf(key: string): string {
    return this.#prefix + encodeURIComponent(key);
  }
}
