import * as z from 'zod';
import type { ZodType } from 'zod';

/** Go's clients write `null` for what they leave out. */
export function nil<T>(schema: ZodType<T>) {
  return schema.nullish().transform((value) => value ?? undefined);
}

export const text = nil(z.string());
export const flag = nil(z.boolean());
export const integer = nil(z.number());
export const texts = nil(z.array(z.string()));
export const map = nil(
  z.record(
    z.string(),
    nil(z.string()).transform((value) => value ?? ''),
  ),
);
/** Any JSON object; a mapping validates its keys. */
export const object = z.record(z.string(), z.unknown());
/** Go's way of writing a set. */
export const set = nil(object);
/** Old clients send one string where a list is meant. */
export const command = nil(z.union([z.string().transform((value) => [value]), z.array(z.string())]));
