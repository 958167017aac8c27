/** Runs restic 0.12 or later on one repository. Nothing here needs a cluster. */
import { mkdir, mkdtemp, rm } from 'node:fs/promises';
import { join } from 'node:path';
import type { Readable } from 'node:stream';
import { TransientError, withRetry } from '../../proto/http/retry.ts';
import { describeTarget, type RepositoryKeys } from '../../proto/model/backups.ts';
import { AppError } from '../../proto/rpc/error.ts';
import { runStreaming, type ByteStreams } from '../host/index.ts';
import { openBackend, type Backend } from './backend.ts';
import { resticError } from './restic-error.ts';

export interface ResticOptions {
  readonly repository: RepositoryKeys;
  /** A directory in memory, for key files. It is created if it is missing. */
  readonly runDirectory: string;
  /** Without it, restic caches nothing. */
  readonly cacheDirectory?: string;
  /** For a directory on another node: the streams of a step that is paired with that node's `serve` step. */
  readonly link?: ByteStreams | undefined;
  readonly signal: AbortSignal;
}

export interface ResticCall {
  readonly input?: Readable;
  readonly write?: (data: Buffer) => Promise<void>;
  readonly cwd?: string;
  /** A command that sets something up and then executes its remaining arguments. */
  readonly wrapper?: readonly string[];
  /** In addition to the repository's. */
  readonly signal?: AbortSignal;
}

const openTimeout = { limit: '60s', exitCode: 124 };
const openRetriesMax = 2;

/** Every failure is an `AppError`: `notFound` if there is no repository, `forbidden` for a wrong key, `conflict` for a lock. */
export class Restic {
  readonly runDirectory: string;
  readonly #options: ResticOptions;
  readonly #backend: Backend;

  constructor(options: ResticOptions, backend: Backend) {
    this.runDirectory = options.runDirectory;
    this.#options = options;
    this.#backend = backend;
  }

  /** Seals what workers must neither read nor forge. */
  get stateKey(): string {
    const { stateKey } = this.#options.repository;
    if (stateKey !== undefined) return stateKey;
    throw new AppError('failedPrecondition', 'this node is no longer a manager');
  }

  /** Any exit code but 0 throws, including the 3 of an incomplete snapshot. */
  async run(args: readonly string[], call: ResticCall = {}): Promise<void> {
    await this.#retryOpening(call, async () => {
      const { code, stderr } = await this.#execute(args, call);
      if (code !== 0) throw this.#failure(code, stderr);
    });
  }

  /** Retries a failure to open the repository; restic retries later requests itself. A call with input is not retried, because restic may have read the input. */
  #retryOpening<T>({ input, signal: own }: ResticCall, work: () => Promise<T>): Promise<T> {
    const signal = AbortSignal.any([this.#options.signal, ...(own === undefined ? [] : [own])]);
    return withRetry({ signal, isRetryable: (error) => input === undefined && error instanceof TransientError }, work);
  }

  #failure(code: number | null, stderr: string): AppError {
    return resticError(code, this.#backend.explain(stderr), describeTarget(this.#options.repository.target));
  }

  #execute(args: readonly string[], { wrapper = [], signal, ...call }: ResticCall): ReturnType<typeof runStreaming> {
    const { repository, cacheDirectory } = this.#options;
    // The agent's own environment could name other credentials, another repository or a password command.
    const env = { PATH: process.env['PATH'], RESTIC_PASSWORD: repository.password, ...this.#backend.env };
    const cache = cacheDirectory === undefined ? ['--no-cache'] : ['--cache-dir', cacheDirectory, '--cleanup-cache'];
    // A restic that outlived its agent would keep its lock fresh. On SIGINT it removes the lock.
    const command = ['--pdeathsig', 'INT', ...wrapper, 'restic', ...cache, ...this.#backend.args, ...args];
    return runStreaming('setpriv', command, {
      ...call,
      env,
      signal: AbortSignal.any([this.#options.signal, ...(signal === undefined ? [] : [signal])]),
    });
  }

  async text(args: readonly string[], call: ResticCall = {}): Promise<string> {
    const chunks: Buffer[] = [];
    await this.run(args, { ...call, write: async (data) => void chunks.push(data) });
    return Buffer.concat(chunks).toString();
  }

  /** Opens the repository without writing to it. */
  repositoryId(): Promise<string> {
    return this.#retryOpening({}, () => this.#readId());
  }

  async #readId(): Promise<string> {
    // From 0.17 on, restic retries even a missing bucket or a wrong signature for a quarter of an hour.
    const retrying = new AbortController();
    let output = '';
    const write = async (data: Buffer): Promise<void> => {
      output += data.toString();
      if ((output.match(/retrying after.*\n/g) ?? []).length >= openRetriesMax) retrying.abort();
    };
    const wrapper = ['timeout', '--foreground', openTimeout.limit, 'sh', '-c', 'exec "$@" 2>&1', 'sh'];
    const call = { wrapper, write, signal: retrying.signal };
    const { code, stderr } = await this.#execute(['cat', 'config', '--no-lock'], call).catch((error: unknown) => {
      if (!retrying.signal.aborted) throw error;
      return { code: openTimeout.exitCode, stderr: '' };
    });
    if (code === openTimeout.exitCode)
      output = `unable to open config file: ${/retrying after \S+ (.*)/.exec(output)?.[1] ?? 'the server does not answer'}`;
    const id = /"id": *"(\w+)"/.exec(output)?.[1];
    if (code !== 0 || id === undefined) throw this.#failure(code, output + stderr);
    return id;
  }

  /** Creates format 1, so that a host with restic 0.12 can restore it. restic refuses to replace a repository. */
  async init(): Promise<void> {
    const hasFormats = (await this.text(['init', '--help'])).includes('--repository-version');
    await this.run(['init', ...(hasFormats ? ['--repository-version', '1'] : [])]);
  }
}

export async function withRestic<T>(options: ResticOptions, work: (restic: Restic) => Promise<T>): Promise<T> {
  await mkdir(options.runDirectory, { recursive: true, mode: 0o700 });
  const keys = await mkdtemp(join(options.runDirectory, 'keys-'));
  try {
    const backend = await openBackend(options.repository.target, keys, options.link);
    try {
      return await work(new Restic(options, backend));
    } finally {
      await backend.close();
    }
  } finally {
    await rm(keys, { recursive: true, force: true });
  }
}
