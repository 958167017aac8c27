import { untilAborted, type Clock } from '../../proto/base/index.ts';
import { FaultError } from '../../proto/rpc/fault-error.ts';
import { hasDigest } from '../../proto/model/images/content.ts';
import { isLocallyNamed } from '../../proto/model/images/registry.ts';
import { AppError } from '../../proto/rpc/error.ts';
import { parsePlatform } from '../build/index.ts';
import type { Content } from '../content/index.ts';
import {
  forCluster,
  platformDistance,
  type Image,
  type ImageStore,
  type PullOptions,
  type RegistryAuth,
} from '../image/index.ts';

export type TaskImages = Pick<ImageStore, 'pull' | 'resolve'>;
type OtherNodes = Pick<Content, 'pullFromNodes'>;

/** The fields of a container spec that control pulling. */
export interface FetchPolicy {
  readonly pullPolicy?: string;
  readonly pullRefreshMs?: number;
  readonly platform?: string;
}

/** Tasks that start within this time share one registry lookup. */
const freshMs = 10_000;

/** The error codes that may mean a rejected login. `notFound` is one, because some registries answer 404 to hide a repository. */
const rejectedLoginCodes: ReadonlySet<string> = new Set(['unauthenticated', 'forbidden', 'notFound']);

/**
 * Pulls the images of tasks. By default a tag is checked at every task start, because it may have moved, and the stored image is used
 * if the registry fails. A stored digest is never pulled again.
 */
export class ImageFetcher {
  readonly #images: TaskImages;
  readonly #clock: Clock;
  readonly #nodes: OtherNodes | undefined;
  readonly #pulls = new Map<string, Promise<void>>();

  constructor(images: TaskImages, clock: Clock, nodes?: OtherNodes) {
    this.#nodes = nodes;
    this.#clock = clock;
    this.#images = images;
  }

  /** Makes an image available according to the pull policy. Rejects with the registry's error if there is no usable image. */
  async fetch(
    reference: string,
    auth: RegistryAuth | undefined,
    signal: AbortSignal,
    policy: FetchPolicy = {},
  ): Promise<void> {
    const options: PullOptions = { auth, ...(policy.platform ? { platform: parsePlatform(policy.platform) } : {}) };
    const stored = this.#stored(reference, options);
    if (stored !== undefined && !needsPull(reference, stored, policy, this.#clock.now())) return;
    if (policy.pullPolicy === 'never') {
      const image = policy.platform ? `${reference} (${policy.platform})` : reference;
      throw new AppError(
        'notFound',
        `image ${image} is not on this node and pull_policy is "never": load it here, or change the policy`,
      );
    }
    // Mark the pull as optional if the image is stored, so that a registry outage does not delay the task.
    const wanted = stored === undefined || policy.pullPolicy === 'always' ? options : { ...options, isOptional: true };
    try {
      await untilAborted(this.#sharedPull(reference, wanted, policy.pullPolicy === 'always' ? 0 : freshMs), signal);
    } catch (error) {
      if (signal.aborted || policy.pullPolicy === 'always' || this.#stored(reference, options) === undefined)
        throw error;
    }
  }

  #stored(reference: string, { platform }: PullOptions): Image | undefined {
    const image = this.#images.resolve(reference);
    if (image === undefined || platform === undefined) return image;
    // If only the image or only the request names a variant, the variants count as equal.
    const { os, architecture, variant = platform.variant ?? '' } = image.config;
    const wanted = { ...platform, variant: platform.variant ?? variant };
    return platformDistance({ os, architecture, variant }, wanted) === 0 ? image : undefined;
  }

  /**
   * Pulls an image once for all tasks that need it. It takes no signal, because stopping one task must not cancel the pull for the others.
   */
  #sharedPull(reference: string, options: PullOptions, reuseMs: number): Promise<void> {
    const key = JSON.stringify([reference, options.auth, options.platform, reuseMs]);
    const known = this.#pulls.get(key);
    if (known !== undefined) return known;
    const pull = forCluster(() => this.#pullOrCopy(reference, options)).finally(() => {
      if (reuseMs === 0 || this.#stored(reference, options) === undefined) this.#pulls.delete(key);
      else this.#clock.after(reuseMs, () => this.#pulls.delete(key));
    });
    pull.catch(() => undefined);
    this.#pulls.set(key, pull);
    return pull;
  }

  /** If the registry fails, takes the image from another node. Only a digest can prove that the other node has the right image. */
  async #pullOrCopy(reference: string, options: PullOptions): Promise<void> {
    try {
      await this.#pull(reference, options);
    } catch (error) {
      if (!hasDigest(reference)) throw error;
      // Report the registry's error if this fails too, because the registry is what the user can repair.
      await this.#nodes?.pullFromNodes(reference, options.platform).catch(() => undefined);
      if (this.#stored(reference, options) === undefined) throw error;
    }
  }

  /**
   * Pulls an image with the service's login. If that login is rejected, as when it has expired, it tries again with the node's own login or
   * none.
   */
  async #pull(reference: string, options: PullOptions): Promise<void> {
    try {
      await this.#images.pull(reference, options);
    } catch (error) {
      if (options.auth === undefined || !isRejectedLogin(error)) throw pullFailure(reference, error);
      await this.#images.pull(reference, { ...options, auth: undefined }).catch((second: unknown) => {
        if (!isRejectedLogin(second)) throw pullFailure(reference, second);
        throw pullFailure(reference, error, error.code === 'notFound' ? {} : { login: 'rejected' });
      });
    }
  }
}

function pullFailure(image: string, cause: unknown, login: { readonly login?: string } = {}): unknown {
  if (!(cause instanceof AppError)) return cause;
  const params = { image, error: cause.message, ...login };
  return new FaultError(cause.code, { kind: 'pull-failed', params }, { cause });
}

function isRejectedLogin(error: unknown): error is AppError {
  return error instanceof AppError && rejectedLoginCodes.has(error.code);
}

function needsPull(reference: string, stored: Image, policy: FetchPolicy, nowMs: number): boolean {
  if (hasDigest(reference)) return false;
  switch (policy.pullPolicy) {
    case 'always':
      return true;
    case 'never':
    case 'missing':
      return false;
    case 'refresh':
      return nowMs - stored.lastTaggedMs >= (policy.pullRefreshMs ?? 0);
    default:
      return !isLocallyNamed(reference, stored.repoDigests);
  }
}
