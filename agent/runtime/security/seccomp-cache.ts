import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import type { Clock } from '../../../proto/base/index.ts';
import { memoize } from '../../../proto/base/memoize.ts';
import { digestOf, settlesWithin } from '../../host/index.ts';
import type { OciSpec } from '../oci/spec.ts';

const compiledFilter = 'run.oci.seccomp_bpf_data';
const entriesMax = 64;
/** How long a container waits for another's filter. That container's launch may hang, for example on a mount. */
const waitMsMax = 2000;

/**
 * Compiling a seccomp profile takes crun longer than the rest of a start, so the compiled filter is reused. The profile stays in
 * the spec, for runtimes that ignore the annotation.
 */
export class SeccompCache {
  readonly #runtimeState: string;
  /** Digest of the profile -> compiled filter in base64. */
  readonly #filters = new Map<string, string>();
  /** Digest of the profile -> the end of the first launch with it. */
  readonly #firstLaunches = new Map<string, Promise<unknown>>();
  readonly #clock: Clock;

  constructor(runtimeState: string, clock: Clock) {
    this.#clock = clock;
    this.#runtimeState = runtimeState;
  }

  /** Adds the cached filter, if there is one. A filter in the user's annotations is always removed. */
  withFilter(spec: OciSpec): OciSpec {
    return this.#withFilter(spec, profileDigest(spec));
  }

  #withFilter(spec: OciSpec, key: string): OciSpec {
    const { [compiledFilter]: _, ...annotations } = spec.annotations ?? {};
    const filter = this.#filters.get(key);
    return { ...spec, annotations: filter === undefined ? annotations : { ...annotations, [compiledFilter]: filter } };
  }

  /** Calls `launch` with the cached filter. Of containers that start together, the first compiles the filter and the others wait for it. */
  async launch<T>(id: string, spec: OciSpec, launch: (spec: OciSpec) => Promise<T>): Promise<T> {
    const key = profileDigest(spec);
    const first = this.#firstLaunches.get(key);
    if (first !== undefined && !this.#filters.has(key)) await settlesWithin(this.#clock, first, waitMsMax);
    const launched = launch(this.#withFilter(spec, key));
    if (spec.linux.seccomp === undefined || this.#filters.has(key)) return await launched;
    const remembered = launched.then(() => this.#remember(id, key));
    if (first === undefined && this.#firstLaunches.size < entriesMax)
      this.#firstLaunches.set(
        key,
        remembered.catch(() => undefined),
      );
    await remembered;
    return await launched;
  }

  /** Caches the filter that crun compiled for a new container. */
  async #remember(id: string, key: string): Promise<void> {
    if (this.#filters.has(key) || this.#filters.size >= entriesMax) return;
    const filter = await readFile(join(this.#runtimeState, id, 'seccomp.bpf')).catch(() => undefined);
    if (filter !== undefined && filter.length > 0) this.#filters.set(key, filter.toString('base64'));
  }
}

const cachedDigest = memoize((seccomp: object) => digestOf(JSON.stringify(seccomp)));

function profileDigest({ linux: { seccomp } }: OciSpec): string {
  return seccomp === undefined ? '' : cachedDigest(seccomp);
}
