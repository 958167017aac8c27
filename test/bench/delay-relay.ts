/** `delay-relay.ts DEVICE MS`: creates a TUN device that returns every packet after a delay. It works without netem. */
import { constants, openSync, readSync, writeSync } from 'node:fs';
import { hasErrorCode } from '../../agent/host/errors.ts';
import { checked, libc } from '../../agent/host/libc.ts';

const configure: (fd: number, request: number, argument: Buffer) => number = libc.func(
  'int ioctl(int fd, unsigned long request, void *argument)',
);
const setFlags: (fd: number, request: number, flags: number) => number = libc.func(
  'int ioctl(int fd, unsigned long request, unsigned long flags)',
);

/** From linux/if_tun.h. With segmentation offload a packet has up to 64 KiB, so that this process is not the bottleneck. */
const requests = { setInterface: 0x400454ca, setOffload: 0x400454d0 };
const tunWithoutInfoWithOffloadHeader = 0x0001 | 0x1000 | 0x4000;
const offloadChecksumsAndTcp = 0x01 | 0x02 | 0x04;
const packetBytesMax = 66_000;
const tickMs = 0.5;

const [device = '', delay = ''] = process.argv.slice(2);
const tun = openSync('/dev/net/tun', constants.O_RDWR | constants.O_NONBLOCK);
const request = Buffer.alloc(40);
request.write(device);
request.writeUInt16LE(tunWithoutInfoWithOffloadHeader, 16);
checked(configure(tun, requests.setInterface, request), `create ${device}`);
checked(setFlags(tun, requests.setOffload, offloadChecksumsAndTcp), `enable offloads on ${device}`);

/** Far more than TCP can have in flight. */
const ring = Buffer.alloc(128 << 20);
const queue: { readonly dueMs: number; readonly packet: Buffer }[] = [];
let offset = 0;

function takePacket(): boolean {
  if (offset + packetBytesMax > ring.length) offset = 0;
  try {
    const length = readSync(tun, ring, offset, packetBytesMax, null);
    queue.push({ dueMs: performance.now() + Number(delay), packet: ring.subarray(offset, (offset += length)) });
    return true;
  } catch (error) {
    if (hasErrorCode(error, 'EAGAIN')) return false;
    throw error;
  }
}

Error.stackTraceLimit = 0;
const sleeper = new Int32Array(new SharedArrayBuffer(4));
for (;;) {
  const isBusy = takePacket();
  while (queue[0] !== undefined && queue[0].dueMs <= performance.now()) {
    writeSync(tun, queue[0].packet);
    queue.shift();
  }
  if (!isBusy) Atomics.wait(sleeper, 0, 0, tickMs);
}
