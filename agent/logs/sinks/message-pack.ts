/** The subset of MessagePack that Fluentd's protocol needs. */
export function encodeText(text: string): Buffer {
  const bytes = Buffer.from(text);
  const head = Buffer.alloc(5);
  head.writeUInt8(0xdb, 0);
  head.writeUInt32BE(bytes.length, 1);
  return Buffer.concat([head, bytes]);
}

/** Up to 65,535 entries. */
export function encodeMap(fields: Readonly<Record<string, string>>): Buffer {
  const entries = Object.entries(fields);
  const head = Buffer.alloc(3);
  head.writeUInt8(0xde, 0);
  head.writeUInt16BE(entries.length, 1);
  return Buffer.concat([head, ...entries.flatMap(([name, value]) => [encodeText(name), encodeText(value)])]);
}

/** Whole seconds, or Fluentd's own type with nanoseconds. */
export function encodeTime(time: string, precise: boolean): Buffer {
  const seconds = Math.floor(Date.parse(time) / 1000);
  const buffer = Buffer.alloc(precise ? 10 : 5);
  buffer.writeUInt8(precise ? 0xd7 : 0xce, 0);
  if (precise) {
    buffer.writeUInt8(0, 1);
    buffer.writeUInt32BE(Number((/\.(\d+)/.exec(time)?.[1] ?? '').padEnd(9, '0').slice(0, 9)), 6);
  }
  buffer.writeUInt32BE(seconds, precise ? 2 : 1);
  return buffer;
}

/** An array of at most 15 encoded values. */
export function encodeMessage(parts: readonly Buffer[]): Buffer {
  return Buffer.concat([Buffer.of(0x90 | parts.length), ...parts]);
}
