import { fileURLToPath } from 'node:url';
import { loadSync } from '@grpc/proto-loader';
import * as fc from 'fast-check';
import * as z from 'zod';

/** Random messages, generated from the proto's descriptors so that a new field is covered without an edit here. */

const includeDirs = [fileURLToPath(new URL('../../proto', import.meta.url))];
const definitions = loadSync('tallship/v1/specs.proto', { includeDirs });
const field = z.object({ name: z.string(), type: z.string(), typeName: z.string(), label: z.string() });
const message = z.object({
  field: z.array(field),
  nestedType: z.array(z.object({ name: z.string(), field: z.array(field) })),
});
const enumeration = z.object({ value: z.array(z.object({ name: z.string() })) });

/** Repeats are likely, so that list items collide. */
const text = fc.oneof(fc.constantFrom('a', 'b'), fc.string({ unit: 'grapheme', maxLength: 5 }));
const securityOptions = [
  'no-new-privileges',
  'no-new-privileges:false',
  'seccomp={}',
  'seccomp:unconfined',
  'apparmor=own',
  'label=disable',
  'label=type:x',
];

/** Strings that have a syntax. */
const formats: Readonly<Record<string, fc.Arbitrary<string>>> = {
  image: fc.constantFrom('web', 'web:1', 'docker.io/library/web', 'example.org/a/b:1'),
  extraHosts: fc.constantFrom('a:10.0.0.1', 'b:fd00::1', 'c:host-gateway'),
  securityOpt: fc.constantFrom(...securityOptions),
  engineJson: fc.constantFrom('', '{"TaskTemplate":{"RestartPolicy":{"Delay":5}}}'),
};

const descriptorOf = (name: string): unknown => definitions[`tallship.v1.${name}`]?.type;

export function arbitraryMessage(name: string): fc.Arbitrary<object> {
  const { field: fields, nestedType: maps } = message.parse(descriptorOf(name));
  const entries = fields.map((each) => {
    // The codec lists each port of a range.
    if (name === 'PublishedPort' && each.name === 'count') return [each.name, fc.integer({ min: 2, max: 4 })];
    // The managers store no lease of 0, which in a request asks for the default.
    if (each.name === 'fenceLeaseMs') return [each.name, fc.integer({ min: 1 })];
    const mapValue = maps.find((map) => map.name === each.typeName)?.field[1];
    if (mapValue !== undefined) return [each.name, fc.dictionary(text, arbitraryValue(mapValue), { maxKeys: 2 })];
    return [
      each.name,
      each.label === 'LABEL_REPEATED' ? fc.array(arbitraryValue(each), { maxLength: 3 }) : arbitraryValue(each),
    ];
  });
  return fc.record(Object.fromEntries(entries), { requiredKeys: [] });
}

function arbitraryValue({ name, type, typeName }: z.infer<typeof field>): fc.Arbitrary<unknown> {
  switch (type) {
    case 'TYPE_MESSAGE':
      return arbitraryMessage(typeName);
    case 'TYPE_ENUM':
      return fc.constantFrom(...enumeration.parse(descriptorOf(typeName)).value.map((value) => value.name));
    case 'TYPE_STRING':
      return formats[name] ?? text;
    case 'TYPE_BYTES':
      return fc.uint8Array();
    case 'TYPE_BOOL':
      return fc.boolean();
    case 'TYPE_DOUBLE':
      return fc.nat(30).map((part) => part / 30);
    default:
      return fc.oneof(fc.nat(2), type.includes('UINT') ? fc.nat() : fc.integer());
  }
}
