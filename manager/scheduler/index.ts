import type { Running } from '../../proto/base/index.ts';
import type { Service } from '../../proto/model/index.ts';
import type { View } from '../store/index.ts';
import { reasonsToStay, startMover as start, trackVolumes } from '../volumes/index.ts';
import { planMoves as plan } from './balance.ts';
import { startScheduler as schedule, type SchedulerOptions } from './loop.ts';
import { tryPlacement } from './try-placement.ts';

export { tryPlacement };

// Until the remaining callers import manager/volumes.
export { DataPreview, listCopies } from '../volumes/index.ts';
export const planMoves = (
  view: View,
  services: readonly Service[],
  nowMs: number,
  stays = reasonsToStay(view),
): ReturnType<typeof plan> => plan(view, services, nowMs, stays);
export const startScheduler = (options: SchedulerOptions): Running =>
  schedule({ createDataRules: trackVolumes, ...options });
export const startMover = (options: Omit<Parameters<typeof start>[0], 'tryPlacement'>): Running =>
  start({ ...options, tryPlacement });
export const volumeMoves = { list: (view: View) => view.list('VOLUME_MOVE') };
