/** Work that the real system does for simulated code. Its duration differs from run to run, so no virtual time may pass meanwhile. */

import { syncBuiltinESMExports } from 'node:module';

let unlistedJobs = 0;

export function isRealWorkPending(): boolean {
  return (
    unlistedJobs > 0 || process.getActiveResourcesInfo().some((type) => /^(FSReq|CloseReq|ProcessWrap)/.test(type))
  );
}

/** Counts the jobs that Node.js does not list among its active resources: those of Web Crypto, and reads and writes of whole files. */
export function watchUnlistedJobs(): void {
  count(globalThis.crypto.subtle, ['digest', 'exportKey', 'generateKey', 'importKey', 'sign', 'verify']);
  count(process.getBuiltinModule('node:fs/promises'), ['readFile', 'writeFile', 'appendFile']);
  syncBuiltinESMExports();
}

function count<Owner extends object>(owner: Owner, names: readonly (keyof Owner)[]): void {
  for (const name of names) {
    const real = owner[name] as (...args: unknown[]) => Promise<unknown>;
    const counted = (...args: unknown[]): Promise<unknown> => {
      unlistedJobs += 1;
      return real.apply(owner, args).finally(() => (unlistedJobs -= 1));
    };
    Object.assign(owner, { [name]: counted });
  }
}
