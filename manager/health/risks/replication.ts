import type { KeptVolume } from '../../../proto/gen/tallship/v1/KeptVolume.ts';
import type { Replication, Service } from '../../../proto/model/index.ts';
import { groupKeyOf } from '../../../proto/model/services/service-options.ts';
import { dataCopiesOfServices } from '../../backups/index.ts';
import { divergedVolumesOf, explainSharedNode } from '../../protection/index.ts';
import type { View } from '../../store/index.ts';
import { failoverShortfallsOf } from '../../volumes/settings/index.ts';
import { flapMs, need, suggest, suggestOn, timeText, tsctl, type Check, type Remedy, type Verdict } from '../check.ts';
import { copyNodesOf } from '../disks.ts';
import type { Facts } from '../facts/index.ts';
import { allGroups, changedGroups, groupsOfVolume, judgeGroup, scopeOf, type Group } from './groups.ts';
import { isMember, minuteMs, namesText, risk, riskDelays } from './risk.ts';
import { changesPlacement } from './single-host.ts';

function usersOf(view: View, source: string): Service[] {
  return (view.get('VOLUME', source)?.claims ?? []).flatMap(({ service }) => view.byName('SERVICE', service) ?? []);
}

type Divergence = Pick<KeptVolume, 'hostname' | 'snapshotAtMs'>;

/** The data that nodes keep or will keep, by the name of its volume. Before format version 6, only the last failover has a time. */
function divergencesOf(record: Replication | undefined): Map<string, Divergence> {
  const { kept = [], cleanups = [], lastFailover: last } = record ?? {};
  const found = new Map<string, Divergence>(kept.map((one) => [one.name, one]));
  for (const one of cleanups) if (one.snapshotAtMs !== undefined) found.set(one.keepAs, one);
  if (!last?.divergedVolume) return found;
  const { from: hostname, snapshotAtMs, divergedCopyAtMs } = last;
  found.set(last.divergedVolume, { hostname, ...(divergedCopyAtMs === undefined && { snapshotAtMs }) });
  return found;
}

function divergedSubjects(record: Replication | undefined): string[] {
  return record === undefined ? [] : [...divergencesOf(record).keys()].map((name) => `${record.id}/${name}`);
}

/** Detects writes that a failover has left behind, until the user removes them. Its subjects are `VOLUME/DIVERGED_VOLUME`. */
export function lostWrites({ verdicts }: Facts): Check {
  const judge = (view: View, subject: string): Verdict => {
    const [source = '', object = ''] = subject.split('/');
    const { hostname, snapshotAtMs } = divergencesOf(view.get('REPLICATION', source)).get(object) ?? {};
    if (hostname === undefined) return { state: 'removed', cause: 'the volume was removed or is no longer replicated' };
    const found = divergedVolumesOf(source, view).find(({ name }) => name === object);
    const node = found && view.get('NODE', found.nodeId);
    // The subject stays watched, because the node may report the volume later.
    if (found === undefined || !isMember(node))
      return { state: 'ok', cause: 'no node keeps these writes any longer', expiresAtMs: Infinity };
    const writes = snapshotAtMs === undefined ? 'some writes' : `the writes after ${timeText(snapshotAtMs)}`;
    const entry = { object, serviceIds: usersOf(view, source).map(({ id }) => id), nodeIds: [node.id] };
    const needs = [need('node', node.id)];
    if (found.isPending)
      return risk({
        ...entry,
        title: `${hostname} may have writes that volume ${source} lacks`,
        cause: `the volume failed over without ${writes}`,
        wait: `when ${hostname} works again, it keeps them as a diverged volume`,
        remedy: suggest('volume ls', '--cluster'),
        needs,
      });
    const remove = tsctl('--node', hostname, 'volume', 'rm', '--leftover', object);
    return risk({
      ...entry,
      title: `${hostname} keeps diverged data of volume ${source}`,
      cause: `it may be the only copy of ${writes}; save it and take what you need, and then delete it with \`${remove}\``,
      remedy: suggestOn(hostname, 'volume backup', '-o', `${object}.tar.gz`, object),
      needs,
      grade: 1,
    });
  };
  return {
    kind: 'lost-writes',
    ...riskDelays,
    listDelayMs: 0,
    subjects: (view) => view.list('REPLICATION').flatMap(divergedSubjects),
    affected(event) {
      if (event.kind === 'REPLICATION') return [event.object, event.previous].flatMap(divergedSubjects);
      return event.kind === 'NODE' || event.kind === 'NODE_STORAGE' ? verdicts.watched('lost-writes') : [];
    },
    judge,
  };
}

function showRemedy({ stack }: Group): Remedy {
  return stack === undefined ? suggest('volume ls', '--cluster') : suggest('stack status', stack);
}

/** Detects volumes that would not fail over as their labels ask. Volumes that lack copies are `copy-late`. */
export const failoverUnready: Check = {
  kind: 'failover-unready',
  ...riskDelays,
  listDelayMs: flapMs,
  subjects: (view) => view.list('REPLICATION').flatMap(({ id }) => groupsOfVolume(view, id)),
  affected(event, view) {
    if (changesPlacement(event)) return failoverUnready.subjects(view);
    if (event.kind === 'REPLICATION' || event.kind === 'VOLUME_SETTINGS' || event.kind === 'VOLUME')
      return groupsOfVolume(view, event.object.id);
    return changedGroups(event);
  },
  judge: (view, subject, { nowMs }) =>
    judgeGroup(view, subject, (group) => {
      const copies = view.count('REPLICATION') === 0 ? [] : dataCopiesOfServices(view, group.services);
      const found = copies.flatMap(({ source, users }) => {
        const record = view.get('REPLICATION', source);
        // Leave out a volume whose owner is lost, because `volume-unavailable` says why it does not fail over.
        const isIdle = record !== undefined && record.ownerLostAtMs === undefined;
        const reasons = isIdle ? failoverShortfallsOf(source, view) : [];
        return reasons.length === 0 ? [] : { source, users, reasons };
      });
      if (found.length === 0) return { state: 'ok', cause: 'its volumes can fail over as their labels ask' };
      const services = found.flatMap(({ users }) => users.map(({ service }) => service));
      const hasFailedOver = found.every(({ source }) => view.get('REPLICATION', source)?.lastFailover !== undefined);
      const description = {
        ...scopeOf(group, services),
        title: `${namesText(found.map(({ source }) => source).toSorted())} cannot fail over ${hasFailedOver ? 'again at present' : 'as requested'}`,
        cause: [...new Set(found.flatMap(({ reasons }) => reasons))].join('; '),
        remedy: showRemedy(group),
        needs: found.flatMap(({ source }) => copyNodesOf(view, source)).map((id) => need('node', id)),
        grade: Math.min(999, found.length),
      };
      return risk(description, { expiresAtMs: nowMs + 5 * minuteMs });
    }),
};

/** Detects members of a clustered application that keep their data on the same node, as they may if they became a group later. */
export const membersShareHost: Check = {
  kind: 'members-share-host',
  ...riskDelays,
  subjects: allGroups,
  affected: (event, view) => (event.kind === 'VOLUME' ? groupsOfVolume(view, event.object.id) : changedGroups(event)),
  judge: (view, subject) =>
    judgeGroup(view, subject, (group) => {
      const members = group.services.filter((service) => groupKeyOf(service) !== undefined);
      const found = dataCopiesOfServices(view, members).flatMap((copy) =>
        copy.users.flatMap(({ service }) => {
          const cause = explainSharedNode(service.spec.name, copy, view);
          return cause === undefined ? [] : { service, cause };
        }),
      );
      if (found.length === 0) return { state: 'ok', cause: 'each member has a node of its own' };
      const services = found.map(({ service }) => service);
      return risk({
        ...scopeOf(group, services),
        title: `members of a group in ${group.label} share a node`,
        cause: [...new Set(found.map(({ cause }) => cause))].join('; '),
        remedy: showRemedy(group),
      });
    }),
};
