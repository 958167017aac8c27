import { defaultGraceMs } from '../../agent/runtime/lifecycle/stop.ts';
import { defaultRetention } from '../../manager/backups/retention.ts';
import { defaultSchedule } from '../../manager/backups/settings.ts';
import { certificateLifetimeMs } from '../../manager/ca/authority.ts';
import { periodMsDefault } from '../../manager/dispatcher/session-timing.ts';
import { taskHistoryDefault } from '../../manager/orchestrator/loop.ts';
import { rebalanceDelayMsDefault } from '../../manager/rebalancer/rebalancer.ts';
import { newClusterRanges } from '../../proto/model/network/address-plan.ts';
import { monitorMsDefault } from '../../proto/model/services/monitor-period.ts';
import { durationWords, type Tables } from './tables.ts';

/** The defaults that neither the table of labels nor that of agent.yaml has. */
export function defaultTables(): Tables {
  const retention = Object.entries(defaultRetention).flatMap(([rule, count]) => (count ? `${rule} ${count}` : []));
  return {
    defaults: [
      ['Setting', 'Default', 'Change it with'],
      ['How long an update watches a new task', durationWords(monitorMsDefault), '`deploy.update_config.monitor`'],
      ['How long a container may take to stop', durationWords(defaultGraceMs), '`stop_grace_period`'],
      ['Backup schedule', `\`${defaultSchedule}\``, '`tsctl backup configure --schedule`'],
      ['Backups that are kept', retention.join(', '), '`tsctl backup configure`'],
      [
        'Tasks kept in the history of each replica',
        String(taskHistoryDefault),
        '`tsctl cluster update --task-history-limit`',
      ],
      [
        'Heartbeat period, with fewer than 500 nodes',
        durationWords(periodMsDefault),
        '`tsctl cluster update --dispatcher-heartbeat`',
      ],
      [
        'Delay before automatic rebalancing',
        durationWords(rebalanceDelayMsDefault),
        '`tsctl cluster update --rebalance-delay`',
      ],
      [
        "Lifetime of a node's certificate",
        durationWords(certificateLifetimeMs),
        '`tsctl cluster update --cert-expiry`',
      ],
      [
        'First address range for overlay networks',
        `\`${newClusterRanges[0]}\``,
        '`tsctl machine init --default-addr-pool`',
      ],
    ],
  };
}
