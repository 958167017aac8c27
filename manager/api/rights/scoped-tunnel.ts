import type { Rules } from './rule.ts';

/** What a credential that is limited to stacks can ask of a node. */
export const scopedTunnel: Rules = {};
