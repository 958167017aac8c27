// @ts-nocheck
// Original file: policy.proto

import type { PolicyRuleInput as _tallship_v1_PolicyRuleInput, PolicyRule as _tallship_v1_PolicyRule } from '../../tallship/v1/PolicyRule.ts';

export interface PolicyRulesInput {
  'rules'?: (_tallship_v1_PolicyRuleInput)[];
}

export interface PolicyRules {
  'rules': (_tallship_v1_PolicyRule)[];
}
