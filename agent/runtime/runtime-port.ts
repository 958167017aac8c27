import type { Readable, Writable } from 'node:stream';
import type { StepRunner } from '../build/types.ts';
import type { LogQuery, LogRecord, LogSource } from '../logs/types.ts';
import type { AttachmentRequest } from '../network/types.ts';
import type { ContainerConfig, FileSpec, Limits, RestartPolicy } from './config.ts';
import type { Container } from './container.ts';
import type { UsageSample } from './resources/usage-sample.ts';

/** A chunk of a process's output. With a TTY, everything is `stdout`. */
export interface OutputChunk {
  readonly stream: 'stdout' | 'stderr';
  readonly data: Buffer;
}

/** Live streams of a process. Reading slowly slows the process down; nothing is dropped. */
export interface ProcessStreams {
  /** The process's stdout and stderr. The iteration ends when the process has closed its output. */
  readonly output: AsyncIterable<OutputChunk>;
  /** The process's input. Ending this stream closes the process's stdin, if it has one. */
  readonly stdin: Writable;
  /** Detaches, and leaves the process running. */
  close(): void;
}

export interface ExecConfig {
  readonly command: readonly string[];
  readonly env?: readonly string[];
  readonly user?: string;
  readonly workingDir?: string;
  readonly tty?: boolean;
  readonly openStdin?: boolean;
  readonly privileged?: boolean;
  readonly attachStdin?: boolean;
  readonly attachStdout?: boolean;
  readonly attachStderr?: boolean;
  readonly detachKeys?: string;
  /** Marks the command's processes with an environment variable, so that `killExec` also finds those that have daemonized. */
  readonly isKillable?: boolean;
  /** The terminal's rows and columns, which are used if the client gives no size when it starts the command. */
  readonly consoleSize?: readonly number[];
}

export interface Exec {
  readonly id: string;
  readonly containerId: string;
  readonly config: ExecConfig;
  readonly running: boolean;
  /** The command's exit code; absent until the command has ended. */
  readonly exitCode?: number;
  /** Why the command could not be run at all; empty otherwise. */
  readonly error: string;
  readonly pid: number;
}

export interface Usage {
  readonly readAt: string;
  readonly cpuTotalNs: number;
  readonly cpuUserNs: number;
  readonly cpuSystemNs: number;
  /** The CPU time on each CPU, which only cgroup v1 reports. */
  readonly perCpuNs?: readonly number[];
  readonly throttledPeriods: number;
  readonly periods: number;
  readonly throttledNs: number;
  /** CPU time of the whole host, for percentages. */
  readonly hostCpuNs: number;
  readonly onlineCpus: number;
  readonly memoryBytes: number;
  readonly memoryMaxBytes: number;
  readonly memoryLimitBytes: number;
  readonly memoryDetail: Readonly<Record<string, number>>;
  readonly pids: number;
  readonly pidsLimit: number;
  readonly blockReadBytes: number;
  readonly blockWriteBytes: number;
  readonly networks: Readonly<Record<string, NetworkUsage>>;
}

export interface NetworkUsage {
  readonly rxBytes: number;
  readonly rxPackets: number;
  readonly rxErrors: number;
  readonly rxDropped: number;
  readonly txBytes: number;
  readonly txPackets: number;
  readonly txErrors: number;
  readonly txDropped: number;
}

/** Docker's event actions for containers: `create`, `start`, `die`, `exec_start: CMD`, `health_status: healthy`, … */
export interface RuntimeEvent {
  readonly action: string;
  readonly containerId: string;
  /** The state after the event. */
  readonly container: Container;
  /** Name, image, labels, and what the action adds (`exitCode`, `signal`, …). */
  readonly attributes: Readonly<Record<string, string>>;
  readonly timeMs: number;
}

export type WaitCondition = 'not-running' | 'next-exit' | 'removed';

/** A change to a container's limits or restart policy. Absent fields are left unchanged. */
export interface ContainerUpdate {
  readonly limits?: Limits;
  readonly restart?: RestartPolicy;
}

export interface PathStat {
  readonly name: string;
  readonly size: number;
  /** The file's type and permissions as a Go `os.FileMode`, which is what Docker's clients expect. */
  readonly mode: number;
  readonly mtime: string;
  readonly linkTarget: string;
}

/** The container runtime. `ref` is an ID, a unique ID prefix or a name. Errors are `AppError`s with messages for users. */
export interface Runtime {
  /** The paths of the programs that every container needs: the OCI runtime and conmon. */
  readonly programs: readonly string[];
  create(config: ContainerConfig): Promise<Container>;
  /** Starts a container, and resolves when its main process is running. Does nothing if it is already running. */
  start(ref: string): Promise<Container>;
  /** Sends the stop signal, and then SIGKILL after the grace period. Absent options default to the container's own settings. */
  stop(ref: string, options?: { readonly signal?: string; readonly timeoutMs?: number }): Promise<void>;
  /** Replaces the configured stop timeout for a stop that begins within `validMs`. */
  overrideStopTimeout(ref: string, timeoutMs: number, validMs: number): void;
  kill(ref: string, signal?: string): Promise<void>;
  /** Sends SIGKILL to every process of a container. It touches no disk and awaits no exit, so it works while a disk hangs. */
  killAll(ref: string): void;
  restart(ref: string, options?: { readonly signal?: string; readonly timeoutMs?: number }): Promise<void>;
  pause(ref: string): Promise<void>;
  unpause(ref: string): Promise<void>;
  /**
   * Freezes these containers while `work` runs. They keep their status and health, and are thawed after `timeoutMs` or if the agent dies.
   * If they thaw before `work` has ended, the signal is aborted and the call throws `timeout`.
   */
  whileFrozen<T>(
    refs: readonly string[],
    options: { readonly timeoutMs: number },
    work: (signal: AbortSignal) => Promise<T>,
  ): Promise<T>;
  rename(ref: string, name: string): Promise<void>;
  update(ref: string, change: ContainerUpdate): Promise<void>;
  /** Replaces the content of `config.files`, also while the container runs. The paths must be the same. */
  rewriteFiles(ref: string, files: readonly FileSpec[]): Promise<void>;
  wait(ref: string, condition?: WaitCondition, signal?: AbortSignal): Promise<{ exitCode: number; error: string }>;
  remove(ref: string, options?: { readonly force?: boolean; readonly volumes?: boolean }): Promise<void>;

  /** Returns a container, or throws `notFound` if there is no match. */
  get(ref: string): Container;
  find(ref: string): Container | undefined;
  list(): readonly Container[];

  /** Lists a container's processes. `psArgs` are arguments for ps(1) (default: `-ef`). */
  top(ref: string, psArgs?: string): Promise<{ titles: string[]; processes: string[][] }>;
  stats(ref: string): Promise<Usage>;
  sample(ref: string): UsageSample;

  createExec(ref: string, config: ExecConfig): Exec;
  /** Starts an exec and returns its streams, which are attached before the process starts. */
  startExec(execId: string): Promise<ProcessStreams>;
  startExecDetached(execId: string): Promise<void>;
  getExec(execId: string): Exec;
  waitExec(execId: string): Promise<number>;
  /** Kills, in the background, the command of a started exec and all processes that it started. */
  killExec(execId: string): void;
  resizeExec(execId: string, size: TerminalSize): Promise<void>;
  /** Runs a command to its end and collects its output, at most `maxBytes` (default 64 KiB) of it. A timeout kills all its processes. */
  execCollect(
    ref: string,
    config: ExecConfig,
    options?: { readonly timeoutMs?: number; readonly maxBytes?: number },
  ): Promise<{ exitCode: number; output: string }>;

  /** Attaches to the main process's streams. If this is called before `start`, no output is missed. */
  attach(ref: string): Promise<ProcessStreams>;
  resize(ref: string, size: TerminalSize): Promise<void>;
  logs(ref: string, query?: LogQuery): AsyncIterable<LogRecord>;
  /** Returns the source of a container's log, or undefined unless the container exists, has been started and keeps a log. */
  logSource(ref: string): LogSource | undefined;

  /** A tar archive of the path, as `docker cp` expects it. */
  copyOut(ref: string, path: string): Promise<{ stat: PathStat; archive: Readable }>;
  copyIn(ref: string, path: string, archive: Readable, options?: CopyInOptions): Promise<void>;
  statPath(ref: string, path: string): Promise<PathStat>;

  connect(ref: string, attachment: AttachmentRequest): Promise<void>;
  disconnect(ref: string, network: string): Promise<void>;
  /**
   * Records a container's addresses for its next run. Call this after the network has connected the container without going through the
   * runtime.
   */
  saveAddresses(id: string): Promise<void>;

  /** Runs the commands of image builds. */
  readonly runStep: StepRunner;

  /** Subscribes to container events, and returns a function that unsubscribes. */
  subscribe(listener: (event: RuntimeEvent) => void): () => void;
  /** Closes the runtime. Containers keep running, and the next `openRuntime` on the same directories adopts them. */
  close(): Promise<void>;
}

export interface TerminalSize {
  readonly columns: number;
  readonly rows: number;
}

export interface CopyInOptions {
  /** Refuses to put a file where a directory is, and the other way round. */
  readonly noOverwriteDirNonDir?: boolean;
  /** Gives everything to the container's user instead of the owners that the archive names. */
  readonly copyUidGid?: boolean;
}
