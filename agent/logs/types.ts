import type { LogCursor } from '../../proto/gen/tallship/v1/LogCursor.ts';

/** One line, or a piece of a long or unfinished one, of what a container wrote. */
export interface LogRecord {
  readonly stream: 'stdout' | 'stderr';
  /** RFC 3339 with nanoseconds, UTC. */
  readonly time: string;
  /** Exactly the bytes written; ends with a line feed unless the line goes on in the next record of the stream. */
  readonly data: Buffer;
}

/** A whole line, with the fields of the cluster's `LogRecord` message. */
export interface Line {
  readonly position: string;
  readonly atMs: number;
  readonly stream: 1 | 2;
  readonly line: Buffer;
  readonly gap?: boolean;
}

export interface LineBatch {
  readonly records: Line[];
  readonly end: LogCursor;
}

/** A container's log as whole lines, which can be resumed from the end of any batch. */
export interface LogSource {
  readonly directory: string;
  /** Ends when the container has stopped. Throws when the signal aborts. */
  lines(after: LogCursor, signal: AbortSignal): AsyncIterable<LineBatch>;
}

export interface LogQuery {
  /** Goes on with what is written from now on, until the container has stopped or the signal aborts. */
  readonly follow?: boolean;
  /** Only the last N lines of what is there; all when absent. */
  readonly tail?: number;
  /** RFC 3339 in UTC: compared as text with a record's `time`. */
  readonly since?: string;
  readonly until?: string;
  /** Both when absent. */
  readonly streams?: readonly ('stdout' | 'stderr')[];
  readonly signal?: AbortSignal;
}

/** What the drivers need to know of a container. */
export interface LogTarget {
  readonly id: string;
  readonly name: string;
  readonly image: string;
  readonly imageId: string;
  readonly command: string;
  readonly createdAt: string;
  readonly labels: Readonly<Record<string, string>>;
  readonly env: readonly string[];
  readonly driver: string;
  readonly options: Readonly<Record<string, string>>;
  /** Directory for the agent's own copy; the runtime deletes it with the container. */
  readonly directory: string;
  /** conmon's control pipe, by which it is told to open its log file anew. */
  readonly controlPath: string;
}

export interface LogSetting {
  readonly driver: string;
  readonly options: Readonly<Record<string, string>>;
}

/** The logs of containers, as the runtime uses them. */
export interface ContainerLogs {
  /** The driver and options of a container that may have named neither. */
  settle(request: Partial<LogSetting>): LogSetting;
  /** Throws `invalid` for an unknown driver or option and `unsupported` for a driver that this host lacks. */
  check(target: LogTarget): void;
  /** The file that collectors may read; empty for drivers that keep none for them. */
  pathOf(target: LogTarget): string;
  /** Gets ready for a run, and gives conmon's `--log-path`. Also called for containers that run already. */
  begin(target: LogTarget): Promise<string>;
  /** The container has ended, all it wrote is in the file: sends the rest on and lets followers finish. */
  end(id: string): Promise<void>;
  /** Throws `unsupported` for the driver `none`. */
  read(target: LogTarget, query: LogQuery): AsyncIterable<LogRecord>;
  /** Undefined for the driver `none`. */
  source(target: LogTarget): LogSource | undefined;
  close(): Promise<void>;
}
