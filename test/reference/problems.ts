import assert from 'node:assert/strict';
import { createChecks } from '../../manager/health/checks/index.ts';
import { emptyFacts } from '../../manager/health/testing/facts.ts';
import { problemKinds, riskKinds } from '../../manager/health/kinds.ts';
import { Store } from '../../manager/store/index.ts';
import { quorumLostKind } from '../../proto/model/health/quorum.ts';
import { durationWords, type Tables } from './tables.ts';

/** The kinds of problem and risk, with their checks' delays in a cluster that has the default settings. */
export function problemTables(): Tables {
  const view = new Store({ proposer: { propose: () => assert.fail('nothing is written') } }).view();
  const checks = createChecks(emptyFacts());
  const sentAfter = (kind: string): string => {
    if (kind === quorumLostKind) return 'when the quorum is back';
    const check = checks.find((one) => one.kind === kind) ?? assert.fail(`no check reports ${kind}`);
    const delayMs = check.delayMs?.(view, 'failing') ?? 0;
    return delayMs === 0 ? 'at once' : durationWords(delayMs);
  };
  const tableOf = (kinds: Readonly<Record<string, string>>): string[][] => [
    ['Kind', 'Condition', 'Sent after'],
    ...Object.entries(kinds).map(([kind, condition]) => [`\`${kind}\``, condition, sentAfter(kind)]),
  ];
  return { problems: tableOf(problemKinds), risks: tableOf(riskKinds) };
}
