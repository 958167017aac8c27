/** Applies the leader's list to the rows of the tables, so that none seems fine while the list has an entry about it. */
import { concernsVolume } from '../../../proto/model/health/problem-scope.ts';
import type { Health, Named, Problem, ProblemList } from '../api.ts';
import type { Domain, Rated, Volume } from '../tables-api.ts';
import { unchecked, worstFirst } from './health.ts';
import { rated } from './problems.ts';

type Listed = Partial<Pick<ProblemList, 'problems' | 'risks'>>;

/** The words that replace the protection of a backed-up volume, by the kind of problem. The first that applies is shown. */
const backupFaults = new Map([
  ['backup-unreachable', 'Backup unreachable'],
  ['backup-paused', 'Backups paused'],
  ['backup-failed', 'Backup failing'],
]);

/** The entries about the backups as a whole, problems first. */
export function ofBackups({ problems = [], risks = [] }: Listed): Problem[] {
  return [...problems, ...risks].filter(({ kind }) => backupFaults.has(kind));
}

/** The sentence about the cluster's backups. It has no check mark while the list has an entry about them. */
export function backupSummary(backups: Rated, list: Listed): Rated {
  return unchecked(backups, ofBackups(list).length > 0);
}

export interface VolumeRow extends Volume {
  readonly health: Health;
  /** The volume's own problems and risks. The entries about all backups are shown once, above the table. */
  readonly entries: readonly Problem[];
}

export function volumeRow(volume: Volume, list: Listed, services: readonly Named[]): VolumeRow {
  const { problems = [], risks = [] } = list;
  const hasBackup = volume.backup.atMs !== undefined;
  const users = services.filter(({ name }) => volume.services.includes(name));
  const isOfUsers = ({ serviceIds }: Problem): boolean => users.some(({ id }) => serviceIds.includes(id));
  const hostnames = [volume.host, ...volume.standbys.map(({ host }) => host)];
  const isOwn = (entry: Problem): boolean => {
    if (backupFaults.has(entry.kind)) return false;
    if (concernsVolume(entry, volume.source, hostnames) || concernsVolume(entry, volume.name, [])) return true;
    // These entries are about the data of a group of services, and name only the services.
    if (entry.kind === 'no-backup') return !hasBackup && volume.coverage !== 'left out' && isOfUsers(entry);
    if (entry.kind === 'backup-on-same-host') return hasBackup && isOfUsers(entry);
    return /^(lost-writes|failover-unready)$/.test(entry.kind) && isOfUsers(entry);
  };
  // A failed backup that names volumes has saved the others.
  const ofBackup = ofBackups(list).filter(({ affected }) => {
    const { volumes = [] } = { ...affected };
    return hasBackup && (volumes.length === 0 || (volumes.includes(volume.source) && volume.verdict.health !== 'ok'));
  });
  const faults = volume.coverage === 'backed up' ? ofBackup.filter((entry) => problems.includes(entry)) : [];
  const [fault] = [...backupFaults].flatMap(([kind, text]) =>
    faults.filter((entry) => entry.kind === kind).map(({ health }) => ({ text, health })),
  );
  const entries = [...problems, ...risks].filter(isOwn);
  const verdict = fault ?? unchecked(volume.verdict, entries.length + ofBackup.length > 0);
  const isCopyDoubted = entries.some(({ kind }) => kind === 'copy-late' || kind === 'failover-unready');
  return {
    ...volume,
    verdict,
    backup: unchecked(volume.backup, ofBackup.length > 0),
    standbys: volume.standbys.map((standby) =>
      unchecked(standby, isCopyDoubted || entries.some(({ object }) => object === standby.host)),
    ),
    health: rated(verdict, [...problems.filter(isOwn), ...faults]).health,
    entries,
  };
}

/**
 * The colour of a domain's row. A problem gives the row the colour of its route, because the route's state already says how much the
 * problem harms this domain.
 */
export function domainHealth({ name, serviceId, route }: Domain, problems: readonly Problem[]): Health {
  // The object of a certificate's problem is the host name. An ingress node that is down harms every route, but its entry names no service.
  const own = problems.filter(
    ({ kind, object, serviceIds }) =>
      serviceIds.includes(serviceId) ||
      object === name.split('/')[0] ||
      (kind === 'node-down' && route.state !== 'maintenance'),
  );
  if (own.length > 0 && route.health !== 'unknown') return route.health;
  return rated(
    route,
    own.filter(({ kind }) => kind !== 'node-down'),
  ).health;
}

/** Counts states by their text, worst first, so that a summary has the words of its rows. */
export function tally(states: readonly Rated[]): (Rated & { readonly count: number })[] {
  return [...Map.groupBy(worstFirst(states), ({ text }) => text).values()].flatMap(([first, ...rest]) =>
    first ? { text: first.text.toLowerCase(), health: first.health, count: 1 + rest.length } : [],
  );
}
