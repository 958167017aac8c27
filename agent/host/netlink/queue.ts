import type { KernelRequest } from './socket.ts';
import { requestFlag } from './socket.ts';
import { encodeAttributes, u32 } from './wire.ts';

const newDiscipline = 36;
const root = 0xffff_ffff;
const attribute = { kind: 1, options: 2 };
const bucketAttribute = { parameters: 1, rate64: 4, burst: 6 };
const ethernet = 1;
/** The size of the token bucket, in seconds of traffic. It is large enough for the kernel's timers to sustain the rate. */
const bucketSeconds = 0.01;
/** The longest time that a packet waits in the queue. Packets beyond that are dropped, so that senders slow down. */
const waitSecondsMax = 0.1;

export interface BucketOptions {
  readonly bucketBytesMin?: number;
  /** The bytes that each packet costs in addition to its length. */
  readonly overheadBytes?: number;
}

/** Limits a device's egress rate with a token bucket filter (tc-tbf(8)). A frame that is larger than the bucket is dropped. */
export function limitEgressRate(
  index: number,
  bytesPerSecond: number,
  label = String(index),
  { bucketBytesMin = 32 * 1024, overheadBytes = 0 }: BucketOptions = {},
): KernelRequest {
  const burst = Math.max(bucketBytesMin, Math.round(bytesPerSecond * bucketSeconds));
  // struct tcmsg
  const header = Buffer.alloc(20);
  header.writeInt32LE(index, 4);
  header.writeUInt32LE(root, 12);
  // struct tc_tbf_qopt: two rates of 12 bytes, then limit, buffer and mtu
  const parameters = Buffer.alloc(36);
  parameters.writeUInt8(ethernet, 1);
  parameters.writeUInt16LE(overheadBytes, 2);
  parameters.writeUInt32LE(Math.min(bytesPerSecond, 0xffff_ffff), 8);
  parameters.writeUInt32LE(burst + Math.round(bytesPerSecond * waitSecondsMax), 24);
  const rate = Buffer.alloc(8);
  rate.writeBigUInt64LE(BigInt(bytesPerSecond));
  const options = encodeAttributes([
    { type: bucketAttribute.parameters, value: parameters },
    { type: bucketAttribute.rate64, value: rate },
    { type: bucketAttribute.burst, value: u32(burst) },
  ]);
  return {
    action: `limit the rate of ${label}`,
    type: newDiscipline,
    flags: requestFlag.create | requestFlag.replace,
    body: Buffer.concat([
      header,
      encodeAttributes([
        { type: attribute.kind, value: Buffer.from('tbf\0') },
        { type: attribute.options, value: options },
      ]),
    ]),
  };
}
