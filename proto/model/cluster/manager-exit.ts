/** tsmanager exits with this code when its log lacks entries that it had acknowledged, which means that its disk was rolled back. */
export const logLostExitCode = 65;

/** Starts the line on standard output with which tsmanager tells its agent why it exits. */
export const fatalPrefix = 'fatal: ';

/** The line that tsmanager prints periodically, so that its agent can tell that its event loop runs. */
export const heartbeat = { line: 'alive', periodMs: 5000 } as const;
