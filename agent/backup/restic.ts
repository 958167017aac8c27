/** Runs restic 0.12 or later on one repository. Nothing here needs a cluster. */
import { mkdir, mkdtemp, rm } from 'node:fs/promises';
import { join } from 'node:path';
import type { Readable } from 'node:stream';
import { TransientError, retryOutage } from '../../proto/http/retry.ts';
import type { RepositoryKeys } from '../../proto/model/backups/backups.ts';
import { describeRepository } from '../../proto/rpc/backups/describe-repository.ts';
import { AppError } from '../../proto/rpc/error.ts';
import { runStreaming, type ByteStreams } from '../host/index.ts';
import { openBackend, type Backend } from './backend.ts';
import { fullRepository, refusedRequest, resticError } from './restic-error.ts';

export interface ResticOptions {
  readonly repository: RepositoryKeys;
  /** A directory in memory, for key files. It is created if it is missing. */
  readonly runDirectory: string;
  /** restic's cache directory. If it is absent, restic runs with `--no-cache`. */
  readonly cacheDirectory?: string;
  /** For a directory on another node: the streams of a step that is paired with that node's `serve` step. */
  readonly link?: ByteStreams | undefined;
  readonly signal: AbortSignal;
}

export interface ResticCall {
  readonly input?: Readable;
  readonly write?: (data: Buffer) => Promise<void>;
  readonly onStderr?: (text: string) => void;
  readonly cwd?: string;
  /** A command that sets something up and then executes its remaining arguments. */
  readonly wrapper?: readonly string[];
  /** Cancels this call. The signal in `ResticOptions` applies as well. */
  readonly signal?: AbortSignal;
  /** Stops restic as soon as its error output matches this pattern. A refused request or a full repository always does. */
  readonly giveUpOn?: RegExp;
}

const openTimeout = { limit: '60s', exitCode: 124 };
const secondRetry = /retrying after.*\n[^]*retrying after.*\n/;
const stderrTailCharacters = 4000;

/**
 * Runs restic commands. Every failure is an `AppError`: `notFound` if there is no repository, `forbidden` for a wrong key, `conflict` for a
 * lock.
 */
export class Restic {
  readonly runDirectory: string;
  readonly #options: ResticOptions;
  readonly #backend: Backend;

  constructor(options: ResticOptions, backend: Backend) {
    this.runDirectory = options.runDirectory;
    this.#options = options;
    this.#backend = backend;
  }

  /** The key that encrypts the data that workers must neither read nor forge. Only managers receive it. */
  get stateKey(): string {
    const { stateKey } = this.#options.repository;
    if (stateKey !== undefined) return stateKey;
    throw new AppError('failedPrecondition', 'this node is no longer a manager');
  }

  /** Runs a restic command. It throws on any exit code but 0, including code 3, which means an incomplete snapshot. */
  async run(args: readonly string[], call: ResticCall = {}): Promise<void> {
    await this.#retryOpening(call, async () => {
      const { code, stderr } = await this.#execute(args, call);
      if (code !== 0) throw this.#failure(code, stderr);
    });
  }

  /** Retries a failure to open the repository; restic retries later requests itself. A call with input is not retried, because restic may have read the input. */
  #retryOpening<T>({ input, signal: own }: ResticCall, work: () => Promise<T>): Promise<T> {
    const signal = AbortSignal.any([this.#options.signal, ...(own === undefined ? [] : [own])]);
    return retryOutage(
      { signal, isRetryable: (error) => input === undefined && error instanceof TransientError },
      work,
    );
  }

  #failure(code: number | null, stderr: string): AppError {
    return resticError(code, this.#backend.explain(stderr), describeRepository(this.#options.repository));
  }

  async #execute(
    args: readonly string[],
    { wrapper = [], signal, giveUpOn, ...call }: ResticCall,
  ): ReturnType<typeof runStreaming> {
    const { repository, cacheDirectory } = this.#options;
    // Give restic a minimal environment, because the agent's own could name other credentials, another repository or a password command.
    const env = { PATH: process.env['PATH'], RESTIC_PASSWORD: repository.password, ...this.#backend.env };
    const cache = cacheDirectory === undefined ? ['--no-cache'] : ['--cache-dir', cacheDirectory, '--cleanup-cache'];
    // Send restic SIGINT if the agent dies, which makes it remove its lock. Otherwise it would outlive the agent and keep refreshing the
    // lock.
    const command = ['--pdeathsig', 'INT', ...wrapper, 'restic', ...cache, ...this.#backend.args, ...args];
    // Stop restic as soon as a request is refused. It would retry for minutes, and it reports success even if it may not delete its lock.
    const hopeless = new AbortController();
    let stderr = '';
    const onStderr = (text: string): void => {
      if (hopeless.signal.aborted) return;
      call.onStderr?.(text);
      stderr = stderr.slice(-stderrTailCharacters) + text;
      if (refusedRequest.test(stderr) || fullRepository.test(stderr) || giveUpOn?.test(stderr)) hopeless.abort();
    };
    const stop = AbortSignal.any([this.#options.signal, hopeless.signal, ...(signal === undefined ? [] : [signal])]);
    return runStreaming('setpriv', command, { ...call, env, onStderr, signal: stop }).catch((error: unknown) => {
      if (error !== hopeless.signal.reason) throw error;
      return { code: null, stderr };
    });
  }

  async text(args: readonly string[], call: ResticCall = {}): Promise<string> {
    const chunks: Buffer[] = [];
    await this.run(args, { ...call, write: async (data) => void chunks.push(data) });
    return Buffer.concat(chunks).toString();
  }

  /** Runs a command until its output or its error output matches `pattern`, and returns the match. Throws if it fails before that. */
  runUntil(args: readonly string[], pattern: RegExp): Promise<RegExpExecArray | undefined> {
    // Merge the two outputs, so that their lines arrive in order.
    const call = { wrapper: ['sh', '-c', 'exec "$@" >&2', 'sh'], giveUpOn: pattern };
    return this.#retryOpening(call, async () => {
      const { code, stderr } = await this.#execute(args, call);
      const match = pattern.exec(stderr) ?? undefined;
      if (match === undefined && code !== 0) throw this.#failure(code, stderr);
      return match;
    });
  }

  /** Returns the repository's ID. It opens the repository without writing to it. */
  repositoryId(): Promise<string> {
    return this.#retryOpening({}, () => this.#readId());
  }

  async #readId(): Promise<string> {
    let output = '';
    const write = async (data: Buffer): Promise<void> => void (output += data.toString());
    // Limit the time and the retries, because from 0.17 on, restic retries even a missing bucket or a wrong signature for 15 minutes.
    const call = { wrapper: ['timeout', '--foreground', openTimeout.limit], write, giveUpOn: secondRetry };
    const { code, stderr } = await this.#execute(['cat', 'config', '--no-lock'], call);
    const id = /"id": *"(\w+)"/.exec(output)?.[1];
    if (code === 0 && id !== undefined) return id;
    if (code !== null && code !== openTimeout.exitCode) throw this.#failure(code, stderr);
    const cause = /(?:retrying after \S+|failed:) (.*)/.exec(stderr)?.[1] ?? (stderr || 'the server does not answer');
    throw this.#failure(code, `unable to open config file: ${cause}`);
  }

  async hasFlag(command: string, flag: string): Promise<boolean> {
    return (await this.text([command, '--help'])).includes(flag);
  }

  /**
   * Creates the repository in format 1, so that a host with restic 0.12 can restore from it. restic refuses to replace an existing
   * repository.
   */
  async init(): Promise<void> {
    const hasFormats = await this.hasFlag('init', '--repository-version');
    await this.run(['init', ...(hasFormats ? ['--repository-version', '1'] : [])]);
  }
}

export async function withRestic<T>(options: ResticOptions, work: (restic: Restic) => Promise<T>): Promise<T> {
  await mkdir(options.runDirectory, { recursive: true, mode: 0o700 });
  const keys = await mkdtemp(join(options.runDirectory, 'keys-'));
  try {
    const backend = await openBackend(options.repository, keys, options);
    try {
      return await work(new Restic(options, backend));
    } finally {
      await backend.close();
    }
  } finally {
    await rm(keys, { recursive: true, force: true });
  }
}
