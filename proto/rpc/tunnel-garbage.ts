/**
 * Streaming allocates buffers but few objects, so V8 sees no reason for a minor collection. The dead buffers then count against the
 * limit of the old generation, and cause a full collection every few megabytes, which takes more CPU than the transfer itself.
 */
import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';

const collectAfterBytes = 4 << 20;

let streamedBytes = 0;
let collect: ((options: { type: 'minor' }) => void) | undefined;

/** Counts bytes that have passed through this process, and frees their buffers in time. */
export function noteStreamed(bytes: number): void {
  streamedBytes += bytes;
  if (streamedBytes < collectAfterBytes) return;
  streamedBytes = 0;
  if (collect === undefined) {
    setFlagsFromString('--expose-gc');
    collect = runInNewContext('gc');
    // The compile cache is valid only for the flags that the process started with.
    setFlagsFromString('--no-expose-gc');
  }
  collect?.({ type: 'minor' });
}
