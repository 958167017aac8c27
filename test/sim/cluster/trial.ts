import { clusterVersion } from '../../../manager/store/index.ts';
import { formatCapabilities, formatVersion } from '../../../proto/model/cluster/format-version.ts';
import { Violation } from '../violation.ts';
import type { WholeCluster } from './whole.ts';

/** What nodes report during an upgrade on trial. */
export const trialFormats = [...formatCapabilities.slice(0, -1), 'upgrade-trial'];

export function checkOnTrial({ rules, managers }: WholeCluster): void {
  const version = rules.view && clusterVersion(rules.view);
  if (version !== formatVersion - 1) managers.report(new Violation('a trial keeps the format', `it is ${version}`));
}
