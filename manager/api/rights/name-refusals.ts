/** Decides which names a deployer credential may give to a stack's objects, and which objects its specs may refer to. */
import type { ObjectOfKind } from '../../../proto/model/index.ts';
import { hasStack, isGranted } from '../../../proto/model/rights/rights.ts';
import { find, type NamedKind, type ObjectIndex } from '../../../proto/rpc/objects/find.ts';
import { AppError } from '../../../proto/rpc/index.ts';
import type { View } from '../../store/index.ts';
import { stacksOfVolume } from '../../volumes/index.ts';
import { stackOfObject } from './ownership.ts';
import { unlessGranted, type Author, type Refusal } from './refusal.ts';
import { isObjectVisible } from './visibility.ts';

/**
 * Whether the stack may take a name that is not in use. `shop` may take `shop_admin_db`, unless a stack `shop_admin` exists outside the
 * scope. Do not use this function to decide who owns an existing object.
 */
export function isOwnName({ view, scope, stack }: Author, name: string): boolean {
  if (!name.startsWith(`${stack}_`)) return false;
  const longer = prefixesOf(name).filter(({ length }) => length > stack.length);
  return longer.every((other) => hasStack(scope, other) || !stackExists(view, other));
}

/** The stack in the scope whose name is a prefix of `name`. If several match, returns the longest one that exists, or else the shortest. */
export function stackOfName({ view, scope }: Pick<Author, 'view' | 'scope'>, name: string): string | undefined {
  const stacks = prefixesOf(name).filter((stack) => hasStack(scope, stack));
  return stacks.findLast((stack) => stackExists(view, stack)) ?? stacks[0];
}

/** The stacks that a name of the form `STACK_NAME` fits, shortest first. */
export function prefixesOf(name: string): string[] {
  return [...name.matchAll(/_/g)].map(({ index }) => name.slice(0, index));
}

function stackExists(view: View, stack: string): boolean {
  const kinds = ['SERVICE', 'NETWORK', 'SECRET', 'CONFIG'] as const;
  return view.get('STACK', stack) !== undefined || kinds.some((kind) => view.lookup(kind, 'stack', stack).length > 0);
}

export function owns({ view, scope }: Pick<Author, 'view' | 'scope'>, object: ObjectOfKind[NamedKind]): boolean {
  return hasStack(scope, stackOfObject(view, object));
}

/** Like `find`, but returns undefined for a reference that is unknown or ambiguous. */
export function lookUp<K extends NamedKind>(
  index: ObjectIndex,
  kind: K,
  reference: string,
): ObjectOfKind[K] | undefined {
  try {
    return find(index, kind, reference);
  } catch (error) {
    if (error instanceof AppError) return undefined;
    throw error;
  }
}

/** Whether the name is that of one of the scope's objects, or is free for the stack to take. */
export function isAvailable(author: Author, kind: NamedKind, name: string): boolean {
  const existing = author.view.byName(kind, name);
  if (existing !== undefined) return owns(author, existing);
  return isOwnName(author, name) && !(kind === 'SERVICE' && inheritsForeignData(author, name));
}

/**
 * Whether a new service with this name would get another stack's data. A new service inherits the anonymous database volumes that a removed
 * service of the same name left behind.
 */
function inheritsForeignData({ view, scope }: Author, name: string): boolean {
  return view.lookup('VOLUME', 'anonymous', name).some(({ id, ownerNodeId, claims }) => {
    // Ignore a database volume without a known stack. It was first reported after its service was removed, and may well belong to this
    // stack.
    const stacks = stacksOfVolume(view, id).flatMap((stack) => stack ?? claims[0]?.stack ?? []);
    return ownerNodeId !== '' && stacks.some((stack) => !hasStack(scope, stack));
  });
}

export function nameRefusals(author: Author, kind: NamedKind, name: string): Refusal[] {
  if (isAvailable(author, kind, name)) return [];
  const problem = `name: it must start with ${author.stack}_, and must not belong to another stack`;
  return kind === 'SERVICE' ? [{ problem }] : unlessGranted(author.scope, kind.toLowerCase(), name, problem);
}

/**
 * Refuses a reference to an object that the stack may not use. The reference is resolved as the leader will resolve it. A missing object
 * and a hidden one get the same refusal.
 */
export function referenceRefusals(author: Author, kind: NamedKind, reference: string, key: string): Refusal[] {
  // An empty reference is left for spec validation to report.
  if (reference === '') return [];
  const { view, scope } = author;
  const found = lookUp(view, kind, reference);
  const noun = kind.toLowerCase();
  const isUsable =
    found === undefined
      ? isOwnName(author, reference) || isGranted(scope, noun, reference)
      : isObjectVisible(view, scope, kind, found);
  return isUsable
    ? []
    : [{ problem: `${key}: ${noun} ${reference} is not part of the stack`, grant: `${noun}:${reference}` }];
}
