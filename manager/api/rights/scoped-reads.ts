import type { Rules } from './rule.ts';

/** What a credential that is limited to stacks can see. */
export const scopedReads: Rules = {};
