/** Managers and CLIs of version 2 look for these instead of asking a node's version. */
export const legacyCapabilities = ['content', 'fence'];
