import type { Rules } from './rule.ts';

/** What a deployer can change. */
export const scopedWrites: Rules = {};
