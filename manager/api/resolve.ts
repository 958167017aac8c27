import type { KnownKind, ObjectOfKind } from '../../proto/model/index.ts';
import { AppError } from '../../proto/rpc/index.ts';
import type { Transaction, View } from '../store/index.ts';

/** Below this many characters, the start of an id would match by accident. */
const idPrefixMin = 3;

/** The name by which users know an object; empty where it has none. */
export function nameOf<K extends KnownKind>(kind: K, object: ObjectOfKind[K]): string {
  if (kind === 'NODE') return (object as ObjectOfKind['NODE']).description.hostname;
  if (kind === 'TASK') {
    const { serviceName, slot, nodeId, id } = object as ObjectOfKind['TASK'];
    return `${serviceName}.${slot === 0 ? nodeId : slot}.${id}`;
  }
  return 'spec' in object && 'name' in object.spec ? object.spec.name : '';
}

function withName<K extends KnownKind>(view: View, kind: K, name: string): ObjectOfKind[K][] {
  switch (kind) {
    case 'SERVICE':
    case 'NETWORK':
    case 'SECRET':
    case 'CONFIG': {
      const found = view.byName(kind, name);
      return found === undefined ? [] : [found as ObjectOfKind[K]];
    }
    case 'NODE': {
      const nodes = view.nodesWithHostname(name);
      // A host that has left and joined again is meant as it is now.
      const live = nodes.filter(({ status }) => status.state !== 'DOWN');
      return (live.length > 0 ? live : nodes) as ObjectOfKind[K][];
    }
    case 'CLUSTER':
      // There is one: it needs no name.
      return view.list(kind).filter((cluster) => name === '' || nameOf(kind, cluster) === name);
    default: {
      // `shop_web.1.<id>`
      const object = view.get(kind, name.split('.').at(-1) ?? '');
      return object !== undefined && nameOf(kind, object) === name ? [object] : [];
    }
  }
}

/**
 * What a user means by an id, a name, or the first characters of an id, in this order. Throws `notFound`, or `invalid`
 * when it is not clear.
 */
export function find<K extends KnownKind>(view: View, kind: K, reference: string): ObjectOfKind[K] {
  const exact = view.get(kind, reference);
  if (exact !== undefined) return exact;
  const named = withName(view, kind, reference);
  const found = named.length > 0 || reference.length < idPrefixMin ? named : view.withIdPrefix(kind, reference);
  const [only, ...others] = found;
  const what = kind.toLowerCase();
  if (only === undefined) throw new AppError('notFound', `${what} ${reference} not found`);
  if (others.length > 0) {
    const ids = found.slice(0, 5).map((object) => object.id);
    throw new AppError('invalid', `${what} ${reference} is ambiguous (${ids.join(', ')}); use the ID`);
  }
  return only;
}

export type Named = 'NETWORK' | 'SECRET' | 'CONFIG';

/** Turns references inside specs into ids, also those to objects that the same transaction makes. */
export class References {
  readonly #tx: Transaction;
  readonly #created = new Map<string, string>();

  constructor(tx: Transaction) {
    this.#tx = tx;
  }

  add(kind: Named, name: string, id: string): void {
    this.#created.set(`${kind} ${name}`, id);
  }

  /** Throws `invalid` with the user's name in the sentence when there is no such thing. */
  resolve<K extends Named>(kind: K, reference: string, user: string): ObjectOfKind[K] {
    const created = this.#created.get(`${kind} ${reference}`);
    const object = this.#tx.get(kind, created ?? this.#findId(kind, reference, user));
    if (object === undefined || ('removing' in object && object.removing)) throw missing(kind, reference, user);
    if (created === undefined) this.#tx.expect(kind, object.id);
    return object;
  }

  #findId(kind: Named, reference: string, user: string): string {
    try {
      return find(this.#tx.view, kind, reference).id;
    } catch (error) {
      if (error instanceof AppError && error.code === 'notFound') throw missing(kind, reference, user);
      throw error;
    }
  }
}

function missing(kind: Named, reference: string, user: string): AppError {
  const what = kind.toLowerCase();
  return new AppError(
    'invalid',
    `${user} uses ${what} ${reference}, which does not exist; create it first: tsctl ${what} create`,
  );
}
