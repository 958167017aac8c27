import type { PackageDefinition } from '@grpc/proto-loader';

/**
 * proto-loader leaves an absent message field as `null`. Here every message field that the proto does not call `optional` is
 * present after decoding, with its defaults, so that readers need no checks: `service.spec.task.container.image` always works.
 */
export type Fill = (message: Message) => Message;

interface FieldDescriptor {
  readonly name: string;
  readonly type: string;
  readonly typeName: string;
  readonly label: string;
}

interface MessageDescriptor {
  readonly field: readonly FieldDescriptor[];
  readonly nestedType: readonly { readonly name: string; readonly options: { readonly mapEntry?: boolean } | null }[];
}

interface LoadedMessage {
  readonly type: MessageDescriptor;
  readonly deserialize: (bytes: Buffer) => object;
}

type Message = Record<string, unknown>;

const empty = Buffer.alloc(0);

/** Makes equal messages without any content, each with lists and parts of its own: readers may edit what they decoded. */
function makerOf(template: Message): () => Message {
  const parts = Object.entries(template).flatMap(([name, part]): [string, () => unknown][] => {
    if (typeof part !== 'object' || part === null || ArrayBuffer.isView(part)) return [];
    return [[name, Array.isArray(part) ? () => [] : makerOf(part as Message)]];
  });
  return () => {
    const message = { ...template };
    for (const [name, make] of parts) message[name] = make();
    return message;
  };
}

/** Makes the fillers of all message types of a package; each is built on first use and then kept. */
export function createFillers(definitions: PackageDefinition, packageName: string): (typeName: string) => Fill {
  const fillers = new Map<string, Fill>();
  const makers = new Map<string, () => Message>();
  const messageNamed = (typeName: string): LoadedMessage => {
    const definition = definitions[`${packageName}.${typeName}`];
    if (definition === undefined || !('deserialize' in definition)) throw new Error(`unknown message type ${typeName}`);
    return definition as unknown as LoadedMessage;
  };

  /** Most messages lack most of their parts, so these are not decoded each time. */
  const makeAbsent = (typeName: string): Message => {
    const make = makers.get(typeName) ?? makerOf(fillerOf(typeName)({ ...messageNamed(typeName).deserialize(empty) }));
    makers.set(typeName, make);
    return make();
  };

  const fillerOf = (typeName: string): Fill => {
    const known = fillers.get(typeName);
    if (known !== undefined) return known;
    const loaded = messageNamed(typeName);
    const maps = new Set(
      loaded.type.nestedType.filter((nested) => nested.options?.mapEntry).map((nested) => nested.name),
    );
    const fields = loaded.type.field.filter((field) => field.type === 'TYPE_MESSAGE' && !maps.has(field.typeName));
    const fill: Fill = (message) => {
      for (const { name, typeName: child, label } of fields) {
        const value = message[name];
        if (label === 'LABEL_REPEATED') {
          for (const item of value as Message[]) fillerOf(child)(item);
        } else if (value === null) {
          message[name] = makeAbsent(child);
        } else if (value !== undefined) {
          fillerOf(child)(value as Message);
        }
      }
      return message;
    };
    fillers.set(typeName, fill);
    return fill;
  };
  return fillerOf;
}
