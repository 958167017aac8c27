import { readFileSync } from 'node:fs';

/** The request fields of Docker's reference, named as in agent/engine-api/mapping/unhonoured.ts. */

export interface Schema {
  readonly $ref?: string;
  readonly allOf?: readonly Schema[];
  readonly anyOf?: readonly Schema[];
  readonly type?: string;
  readonly enum?: readonly unknown[];
  readonly items?: Schema;
  readonly properties?: Readonly<Record<string, Schema>>;
  readonly additionalProperties?: Schema;
}

export interface Field {
  readonly operation: string;
  readonly name: string;
  /** The keys that lead to a field of the body, with 0 for the item of a list. Empty for a parameter. */
  readonly path: readonly (string | 0)[];
  readonly schema: Schema;
}

const reference: {
  operations: Record<string, { parameters: Record<string, string>; body?: Schema }>;
  definitions: Record<string, Schema>;
} = JSON.parse(readFileSync(new URL('../engine-api.json', import.meta.url), 'utf8'));

export function resolve(schema: Schema): Schema {
  const target = reference.definitions[schema.$ref?.split('/').at(-1) ?? ''] ?? schema.anyOf?.[0];
  if (target !== undefined) return resolve(target);
  const parts = schema.allOf?.map(resolve) ?? [];
  if (parts.length < 2) return parts[0] ?? schema;
  return { properties: Object.fromEntries(parts.flatMap(({ properties = {} }) => Object.entries(properties))) };
}

function fieldsBelow(operation: string, schema: Schema, path: Field['path']): Field[] {
  const { items, additionalProperties, properties = {} } = resolve(schema);
  if (items !== undefined) return fieldsBelow(operation, items, [...path, 0]);
  if (additionalProperties !== undefined) return fieldsBelow(operation, additionalProperties, [...path, '*']);
  return Object.entries(properties).flatMap(([key, inner]) => {
    const own = [...path, key];
    const nested = fieldsBelow(operation, inner, own);
    return nested.length > 0
      ? nested
      : { operation, name: own.filter(Boolean).join('.'), path: own, schema: resolve(inner) };
  });
}

export const fields: readonly Field[] = Object.entries(reference.operations).flatMap(
  ([operation, { parameters, body = {} }]) => [
    ...Object.entries(parameters).map(([name, type]) => ({ operation, name, path: [], schema: { type } })),
    ...fieldsBelow(operation, body, []),
  ],
);
