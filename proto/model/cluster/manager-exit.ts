/** tsmanager exits with this code when its log lacks entries that it had acknowledged, which means that its disk was rolled back. */
export const logLostExitCode = 65;

/** Starts the line on standard output with which tsmanager tells its agent why it exits. */
export const fatalPrefix = 'fatal: ';
