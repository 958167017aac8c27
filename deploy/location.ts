import { resolve } from 'node:path';

/** The `bin` directory of the bundle that this code runs from; undefined in a checkout. */
export const bundledPrograms = import.meta.url.endsWith('.ts') ? undefined : import.meta.dirname;

export const stacksDirectory = resolve(import.meta.dirname, bundledPrograms === undefined ? 'stacks' : '../stacks');
