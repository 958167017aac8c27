/** tsmanager exits with this code when a peer has proven that its history is behind, which means that its disk was rolled back. */
export const logLostExitCode = 65;

/** Starts each line on standard output that gives the agent a manager's address before that exit. A restored disk may know none of them. */
export const managerPrefix = 'manager: ';

/** Starts the line on standard output with which tsmanager tells its agent why it exits. */
export const fatalPrefix = 'fatal: ';

/** The line that tsmanager prints periodically, so that its agent can tell that its event loop runs. */
export const heartbeat = { line: 'alive', periodMs: 5000 } as const;
