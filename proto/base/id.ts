import { randomUUID } from 'node:crypto';

const digits = 25;

/** A new ID of 25 characters 0-9a-z, like Swarm's. A UUID supplies the random bits, because Node generates those in batches. */
export function newId(): string {
  const value = BigInt(`0x${randomUUID().replaceAll('-', '')}`) >> 3n;
  return value.toString(36).padStart(digits, '0');
}
