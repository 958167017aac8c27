import { dirname } from 'node:path';
import { readDescriptors } from './parse-protos.ts';

/** The bundle replaces this module with its result. */
export const descriptors: Readonly<Record<string, string>> = readDescriptors(dirname(import.meta.dirname));
