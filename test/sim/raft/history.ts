/**
 * A valid order usually takes a few hundred states. Many unknown outcomes make the search infeasible, and it ends without a
 * verdict.
 */
const statesMax = 100_000;
/** Represents all values that no operation observed. */
const anyOther = 'any other';

/** One operation of a client on one register. */
export interface Operation {
  readonly kind: 'write' | 'swap' | 'read';
  readonly client: string;
  readonly value: string;
  readonly expected: string;
  /** Positions in the total order of calls and responses. `answeredAt` is Infinity if the outcome is unknown. */
  readonly calledAt: number;
  answeredAt: number;
  /** Of a swap that was answered. */
  swapped?: boolean;
}

/** The register's value after the operation, or `undefined` if the operation is impossible in this state. */
function step(value: string, operation: Operation): string | undefined {
  if (operation.kind === 'write') return operation.value;
  if (operation.kind === 'read') return operation.value === value ? value : undefined;
  const isRight = value === operation.expected;
  if (operation.swapped !== undefined && operation.swapped !== isRight) return undefined;
  return isRight ? operation.value : value;
}

const isUnknown = ({ answeredAt }: Operation): boolean => answeredAt === Infinity;

/**
 * Whether a register's operations have a sequential order that explains all responses, with each between its call and its
 * response. An operation with an unknown outcome may take effect at any time after its call, or never.
 */
export function isLinearizable(operations: readonly Operation[]): boolean {
  // A read without a response constrains nothing.
  const all = operations.filter((operation) => operation.kind !== 'read' || !isUnknown(operation));
  return hasOrder(withoutIdleSwaps(all)) === true || hasOrder(all) !== false;
}

/** Drops swaps with an unknown outcome whose value was never observed. They are rarely needed, and each doubles the search space. */
function withoutIdleSwaps(operations: readonly Operation[]): readonly Operation[] {
  const isIdle = (operation: Operation): boolean => operation.kind === 'swap' && isUnknown(operation);
  let kept = operations.filter((operation) => !isIdle(operation));
  for (let before = -1; before !== kept.length;) {
    before = kept.length;
    const asked = askedValues(kept);
    kept = operations.filter((operation) => !isIdle(operation) || asked.has(operation.value));
  }
  return kept;
}

function askedValues(operations: readonly Operation[]): ReadonlySet<string> {
  return new Set(
    operations.flatMap(({ kind, value, expected }) => (kind === 'write' ? [] : [kind === 'read' ? value : expected])),
  );
}

/** Wing and Gong's search with Lowe's memoization. Returns `undefined` at the state limit. */
function hasOrder(operations: readonly Operation[]): boolean | undefined {
  const asked = askedValues(operations);
  const isHidden = (operation: Operation): boolean =>
    operation.kind === 'write' && isUnknown(operation) && !asked.has(operation.value);
  const ordered = operations
    .toSorted((a, b) => a.calledAt - b.calledAt)
    .map((operation) => (isHidden(operation) ? { ...operation, value: anyOther } : operation));
  // Try completed operations first, because the others may never have taken effect.
  const order = [...ordered.entries()].toSorted(([, a], [, b]) => Number(isUnknown(a)) - Number(isUnknown(b)));
  const tried = new Set<string>();
  const search = (done: bigint, value: string): boolean => {
    const key = `${done} ${value}`;
    if (tried.has(key) || tried.size > statesMax) return false;
    tried.add(key);
    let firstAnswer = Infinity;
    for (const [at, { answeredAt }] of ordered.entries()) {
      if ((done & (1n << BigInt(at))) === 0n) firstAnswer = Math.min(firstAnswer, answeredAt);
    }
    if (firstAnswer === Infinity) return true;
    let hasTriedHidden = false;
    for (const [at, operation] of order) {
      const bit = 1n << BigInt(at);
      if (operation.calledAt > firstAnswer || (done & bit) !== 0n) continue;
      const next = step(value, operation);
      // Skip no-ops with an unknown outcome.
      if (next === undefined || (next === value && isUnknown(operation))) continue;
      // Unobserved writes are equivalent, and the earliest has the widest window.
      if (next === anyOther && hasTriedHidden) continue;
      if (search(done | bit, next)) return true;
      hasTriedHidden ||= next === anyOther;
    }
    return false;
  };
  if (search(0n, '')) return true;
  return tried.size > statesMax ? undefined : false;
}
