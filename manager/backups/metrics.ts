import type { Scrape } from '../../proto/base/scrape.ts';
import {
  backupConfigId,
  isFinished,
  isRestorable,
  isSaved,
  isWhole,
  newestFirst,
} from '../../proto/model/backups/backups.ts';
import type { View } from '../store/index.ts';

export function addBackupMetrics(scrape: Scrape, view: View): void {
  const config = view.get('BACKUP_CONFIG', backupConfigId);
  if (config?.target === undefined) return;
  const runs = newestFirst(view.list('BACKUP_RUN').filter(isWhole)).filter(isFinished);
  const [last] = runs;
  const complete = runs.find(({ state }) => state === 'BACKUP_COMPLETE');
  const { verification } = config;
  scrape.table([config], () => ({}), {
    backup_enabled: ['Whether scheduled backups are on', () => config.paused === ''],
    backup_runs: ['Backups that can be restored', () => runs.filter(isRestorable).length],
    backup_last_success_timestamp_seconds: [
      'When the last complete backup began',
      () => (complete?.startedAtMs ?? 0) / 1000,
    ],
    backup_last_run_success: ['Whether the last backup was complete', () => last && last === complete],
    backup_last_run_duration_seconds: [
      'How long the last backup took',
      () => (last?.startedAtMs ? (last.finishedAtMs - last.startedAtMs) / 1000 : undefined),
    ],
    backup_verify_timestamp_seconds: [
      'When the backups were last verified',
      () => verification && verification.finishedAtMs / 1000,
    ],
    backup_verify_errors: ['Errors that the last verification found', () => verification?.errors.length],
  });
  const items = runs.toReversed().flatMap((run) => run.items.filter(isSaved));
  const saved = new Map(items.map((item) => [item.name, item]));
  const current = runs.find((run) => run.items.length > 0)?.items.filter(({ skipped }) => skipped === '') ?? [];
  scrape.table(current, ({ name }) => ({ item: name }), {
    backup_item_last_success_timestamp_seconds: [
      "The time of an item's newest backup",
      ({ name }) => (saved.get(name)?.capturedAtMs ?? 0) / 1000,
    ],
    backup_item_size_bytes: ["The size of an item's newest backup", ({ name }) => saved.get(name)?.bytes],
  });
}
