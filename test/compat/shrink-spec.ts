import { readFileSync } from 'node:fs';
import { parse } from 'yaml';

/**
 * `node test/compat/shrink-spec.ts engine-api.yaml >test/compat/engine-api.json`: what the Engine API's reference (Swagger 2, moby/moby
 * `api/docs`, Apache-2.0) says of the shape of every request and answer, as JSON schemas, without its texts.
 */

type Tree = Readonly<Record<string, unknown>>;

function isTree(value: unknown): value is Tree {
  return typeof value === 'object' && value !== null && !Array.isArray(value);
}

function treeOf(value: unknown): Tree {
  return isTree(value) ? value : {};
}

const wanted = ['$ref', 'type', 'enum', 'format', 'required', 'minimum', 'maximum', 'minItems', 'maxItems'];

/** A schema with the keywords that JSON schema and Swagger share; `x-nullable` as JSON schema says it. */
function shrink(schema: unknown): Tree {
  const { properties, items, allOf, additionalProperties, ...rest } = treeOf(schema);
  const kept = {
    ...Object.fromEntries(Object.entries(rest).filter(([key]) => wanted.includes(key))),
    ...(isTree(properties) ? { properties: mapValues(properties, shrink) } : {}),
    ...(isTree(items) ? { items: shrink(items) } : {}),
    ...(Array.isArray(allOf) ? { allOf: allOf.map(shrink) } : {}),
    ...(isTree(additionalProperties) ? { additionalProperties: shrink(additionalProperties) } : {}),
  };
  return rest['x-nullable'] === true ? { anyOf: [kept, { type: 'null' }] } : kept;
}

function mapValues(tree: Tree, change: (value: unknown) => unknown): Tree {
  return Object.fromEntries(Object.entries(tree).map(([key, value]) => [key, change(value)]));
}

const methods = ['get', 'head', 'post', 'put', 'delete'];

/** Query parameters are named `?all`, and headers `X-Registry-Auth:`. The reference lists filters only in their description. */
function requestOf(list: unknown): Tree {
  const all = (Array.isArray(list) ? list : []).map(treeOf);
  const parameters = all.flatMap(({ in: place, name, type, description }) => {
    if (place === 'header') return [[`${String(name)}:`, type]];
    if (place !== 'query') return [];
    if (name !== 'filters') return [[`?${String(name)}`, type]];
    return [...String(description).matchAll(/^\s*- `([\w.-]+)/gm)].map(([, filter]) => [`?filters.${filter}`, type]);
  });
  const body = all.find((one) => one['in'] === 'body');
  return { parameters: Object.fromEntries(parameters), body: body && shrink(body['schema']) };
}

function operationsOf(path: string, operations: unknown): [string, Tree][] {
  return Object.entries(treeOf(operations))
    .filter(([method]) => methods.includes(method))
    .map(([method, operation]) => {
      const { parameters, responses, produces = spec['produces'] } = treeOf(operation);
      const schemas = mapValues(treeOf(responses), (one) => shrink(treeOf(one)['schema']));
      return [`${method.toUpperCase()} ${path}`, { produces, schemas, ...requestOf(parameters) }];
    });
}

const spec = treeOf(parse(readFileSync(process.argv[2] ?? '', 'utf8')));

/** One entry a line, so that another version of the reference shows what it changes. */
function print(name: string, entries: Tree): string {
  const lines = Object.entries(entries).map(([key, value]) => `${JSON.stringify(key)}: ${JSON.stringify(value)}`);
  return `${JSON.stringify(name)}: {\n${lines.join(',\n')}\n}`;
}

const operations = Object.entries(treeOf(spec['paths'])).flatMap(([path, all]) => operationsOf(path, all));
const definitions = mapValues(treeOf(spec['definitions']), shrink);
console.log(`{\n${print('operations', Object.fromEntries(operations))},\n${print('definitions', definitions)}\n}`);
