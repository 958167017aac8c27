const initialBytes = 64 * 1024;
const spareBytesMax = 1024 * 1024;
const varintBytesMax = 10;
/** Lengths below this value fit in a varint of one byte. */
const shortLength = 0x80;

/** The size from which the writer keeps a reference to a byte string instead of copying it into its buffer. */
const referencedBytesMin = 1024;

/** The scratch buffer of the last finished writer, which the next writer reuses. */
let spare: Buffer | undefined;

/** Writes protobuf values straight into a buffer; protobufjs's Writer allocates an object for each. */
export class Writer {
  #buffer = spare ?? Buffer.allocUnsafeSlow(initialBytes);
  #end = 0;
  /** The large byte strings that are referenced instead of copied, in order, each with its position in the buffer. */
  readonly #references: { at: number; readonly bytes: Uint8Array }[] = [];

  /** Whether a range of published ports is written as one entry. No peer accepts that form. */
  readonly keepsRanges: boolean;

  constructor({ keepsRanges = false }: { readonly keepsRanges?: boolean } = {}) {
    this.keepsRanges = keepsRanges;
    spare = undefined;
  }

  uint32(value: number): this {
    return this.#varint(value >>> 0, 0);
  }

  int32(value: number): this {
    return this.int64(value | 0);
  }

  /** Writes a 64-bit integer. A value that is out of range saturates instead of wrapping around. */
  int64(value: number): this {
    const whole = Math.trunc(Math.max(-(2 ** 63), Math.min(value, 2 ** 63 - 1024)));
    return this.#varint(whole >>> 0, Math.floor(whole / 2 ** 32) >>> 0);
  }

  uint64(value: number): this {
    return value >= 2 ** 64 ? this.int64(-1) : this.int64(value >= 2 ** 63 ? value - 2 ** 64 : Math.max(0, value));
  }

  bool(value: unknown): this {
    return this.uint32(value ? 1 : 0);
  }

  float(value: number): void {
    this.#end = this.#reserve(4).writeFloatLE(value, this.#end);
  }

  double(value: number): void {
    this.#end = this.#reserve(8).writeDoubleLE(value, this.#end);
  }

  /** Writes a length-delimited byte string. A `string` argument is decoded as base64. */
  bytes(value: Uint8Array | string): void {
    const bytes = typeof value === 'string' ? Buffer.from(value, 'base64') : value;
    const length = bytes.length >>> 0;
    this.uint32(length);
    if (length >= referencedBytesMin) {
      this.#references.push({ at: this.#end, bytes });
      return;
    }
    this.raw(bytes);
  }

  /** Copies bytes that are already encoded. */
  raw(bytes: Uint8Array): void {
    this.#reserve(bytes.length).set(bytes, this.#end);
    this.#end += bytes.length;
  }

  string(value: string): void {
    if (value.length < shortLength && this.#ascii(value)) return;
    const length = Buffer.byteLength(value);
    this.uint32(length).#reserve(length).write(value, this.#end);
    this.#end += length;
  }

  /** Starts a length-delimited value, and returns what `close` needs. */
  open(): number {
    return this.uint32(0).#end;
  }

  close(start: number): void {
    const written = this.#end - start;
    const references = this.#references;
    let length = written;
    let first = references.length;
    for (; first > 0 && (references[first - 1]?.at ?? 0) > start; first -= 1)
      length += references[first - 1]?.bytes.length ?? 0;
    let extra = 0;
    for (let rest = length; rest >= shortLength; rest >>>= 7) extra += 1;
    this.#reserve(varintBytesMax);
    if (extra > 0) this.#buffer.copyWithin(start + extra, start, this.#end);
    if (first < references.length) for (const reference of references.slice(first)) reference.at += extra;
    this.#end = start - 1;
    this.uint32(length);
    this.#end += written;
  }

  /** Returns a copy of what was written. The writer must not be used again. */
  finish(): Buffer {
    return this.#references.length === 0 ? this.#takeBuffer() : Buffer.concat(this.finishInChunks());
  }

  /** Like `finish`, but returns chunks and does not copy large byte strings. The caller must not modify those byte strings afterwards. */
  finishInChunks(): Uint8Array[] {
    const own = this.#takeBuffer();
    let start = 0;
    const chunks = this.#references.flatMap(({ at, bytes }) => [own.subarray(start, (start = at)), bytes]);
    return [...chunks, own.subarray(start)];
  }

  #takeBuffer(): Buffer {
    const bytes = Buffer.allocUnsafe(this.#end);
    this.#buffer.copy(bytes, 0, 0, this.#end);
    if (this.#buffer.length <= spareBytesMax) spare = this.#buffer;
    return bytes;
  }

  /** Writes a short ASCII string in a loop, which is faster than a call into Node. Returns false if the string is not ASCII. */
  #ascii(value: string): boolean {
    const buffer = this.#reserve(value.length + 1);
    let end = this.#end;
    buffer[end++] = value.length;
    for (let at = 0; at < value.length; at += 1) {
      const code = value.charCodeAt(at);
      if (code > 0x7f) return false;
      buffer[end++] = code;
    }
    this.#end = end;
    return true;
  }

  #varint(lowBits: number, highBits: number): this {
    const buffer = this.#reserve(varintBytesMax);
    let low = lowBits;
    for (let high = highBits; high > 0 || low > 0x7f; high >>>= 7) {
      buffer[this.#end++] = (low & 0x7f) | 0x80;
      low = ((low >>> 7) | (high << 25)) >>> 0;
    }
    buffer[this.#end++] = low;
    return this;
  }

  #reserve(bytes: number): Buffer {
    if (this.#end + bytes <= this.#buffer.length) return this.#buffer;
    const larger = Buffer.allocUnsafeSlow(2 * this.#buffer.length + bytes);
    this.#buffer.copy(larger, 0, 0, this.#end);
    return (this.#buffer = larger);
  }
}
