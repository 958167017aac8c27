/** Finds restored data that a service will not read, because it has got another volume or directory since the backup. */
import { command } from '../../../proto/base/text/command-line.ts';
import type { BackupSource } from '../../../proto/gen/tallship/v1/BackupSource.ts';
import { isWithin } from '../../../proto/model/images/content.ts';
import {
  describeSource,
  mountsOf,
  normalizeSource,
  ownerOfSlot,
  writableMountsOf,
  type Service,
} from '../../../proto/model/index.ts';
import { isScaledToZero } from '../../../proto/model/services/stop-rule.ts';
import type { View } from '../../store/index.ts';
import { mounts, slotThatMounts } from '../../volumes/inventory/spec-mounts.ts';
import { revisionThatLeft, wasCarriedOver } from '../../volumes/kept/index.ts';
import { stackOf } from './objects.ts';

export interface Displaced {
  readonly message: string;
  /** Whether the service is known to run on other data instead. A stopped one may still get its earlier mount back before it starts. */
  readonly isRunning: boolean;
}

/** `saved` are services as the backup has them. */
export function displacementsOf(view: View, saved: readonly Service[], data: BackupSource): Displaced[] {
  return saved.flatMap(({ spec: before }) => {
    const now = view.byName('SERVICE', before.name);
    if (now === undefined || !mounts(view, before, data) || mounts(view, now.spec, data)) return [];
    const earlier = { id: now.id, spec: before };
    const slot = data.anonymous?.slot ?? slotThatMounts(earlier, data.source) ?? 1;
    const old = mountsOf(earlier, slot);
    const targets = data.anonymous
      ? [data.anonymous.target]
      : old.filter(({ source }) => isWithin(source, data.source)).map(({ mount }) => normalizeSource(mount.target));
    const others = writableMountsOf(ownerOfSlot(now, slot)).filter(
      ({ source }) => !isWithin(data.source, source) && !isWithin(source, data.source),
    );
    const added = mountsOf(now, slot).filter(({ source }) => old.every((one) => one.source !== source));
    // A release can also change the path at which it keeps its data, so any mount that it has added may be the successor.
    const atSamePath = others.find(({ target }) => targets.some((one) => isWithin(one, target)));
    const successor = atSamePath ?? others.find(({ source }) => added.some((one) => one.source === source));
    if (successor === undefined) return [];
    const stack = stackOf(before);
    const revision = revisionThatLeft(view, stack, data.source);
    // The rollback may also replace other restored data with its checkpoint, so the restore must follow it.
    const advice =
      revision === undefined
        ? 'mount it again'
        : `run ${command('stack', 'rollback', '--with-data', stack, String(revision))}, which sets the later writes aside, and then repeat the restore`;
    const subject = describeSource(data.source, data.anonymous);
    if (atSamePath === undefined && !wasCarriedOver(view, stack, { service: before.name, source: data.source }))
      return {
        message: `service ${before.name} no longer mounts ${subject}, and may use ${describeSource(successor.source)} instead; to use the restored data, ${advice}`,
        isRunning: false,
      };
    return {
      message: `service ${before.name} now uses ${describeSource(successor.source)} instead of ${subject}, so it keeps its present data; to use the restored data, ${advice}`,
      isRunning: now.stopped !== true && !isScaledToZero(now.spec),
    };
  });
}
