import { expandPorts, type PortRange } from '../../proto/model/network/port-range.ts';

/**
 * Expands the ranges of published ports at any depth of a value, because JSON, YAML and templates list single ports. Returns the value
 * itself if it has no range.
 */
export function withSinglePorts(value: unknown): unknown {
  if (typeof value !== 'object' || value === null || value instanceof Uint8Array) return value;
  if (Array.isArray(value) && value.some(isRange)) return expandPorts(value);
  const before = Object.entries(value);
  const after = before.map(([key, inner]) => [key, withSinglePorts(inner)] as const);
  if (after.every(([, inner], at) => Object.is(inner, before[at]?.[1]))) return value;
  return Array.isArray(value) ? after.map(([, inner]) => inner) : Object.fromEntries(after);
}

function isRange(value: unknown): value is PortRange {
  return typeof value === 'object' && value !== null && 'count' in value && 'targetPort' in value;
}
