import * as real from 'node:crypto';
import { currentProcess } from '../process.ts';

export { createCipheriv, createDecipheriv, createSecretKey, hkdfSync } from 'node:crypto';

/** Chance that the seed decides. Nothing in a simulated world is secret. */

export const { hash } = real;

export function randomBytes(count: number): Buffer {
  const random = currentProcess()?.machine.world.random;
  if (random === undefined) return real.randomBytes(count);
  return Buffer.from(Array.from({ length: count }, () => Math.floor(random() * 256)));
}

/** Without a UUID's dashes and version, which no caller needs. */
export function randomUUID(): string {
  return randomBytes(16).toString('hex');
}

export function randomInt(max: number): number {
  const random = currentProcess()?.machine.world.random;
  return random === undefined ? real.randomInt(max) : Math.floor(random() * max);
}
