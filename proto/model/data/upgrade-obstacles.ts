/** Decides from the survey of a PostgreSQL server what an upgrade cannot carry over. */
import type { DataUpgrade } from '../../gen/tallship/v1/DataUpgrade.ts';
import { processOf } from './database-servers.ts';
import { engineOf, exactImageOf, majorVersionOf } from './database-upgrades.ts';

const officialImage = /^(docker\.io\/)?(library\/)?postgres([:@]|$)/;
/** The extensions for which there are images of their own, because the official one lacks them. */
const addedExtensions = /^(postgis|timescaledb|vectors?|vchord)$/;
/** The first major version without each extension that PostgreSQL once had. */
const removedExtensions = new Map([
  ['tsearch2', 10],
  ['chkpass', 11],
  ['timetravel', 12],
  ['adminpack', 17],
  ['old_snapshot', 17],
]);

/** Sentences that say why the upgrade would fail, and what to do. `survey` is the output of the old server's `ServerScripts.survey`. */
export function obstaclesTo(upgrade: Pick<DataUpgrade, 'from' | 'to'>, survey: string): string[] {
  const { spec } = upgrade.to;
  if (engineOf(spec) !== 'PostgreSQL') return [];
  const facts = [...new Set(survey.split('\n'))];
  const named = (kind: string): string[] =>
    facts.flatMap((fact) => (fact.startsWith(`${kind} `) ? fact.slice(kind.length + 1) : []));
  const variable = (name: string): string =>
    processOf(spec)
      .env.findLast((entry) => entry.startsWith(`${name}=`))
      ?.slice(name.length + 1) ?? '';
  const newLog =
    variable('POSTGRES_INITDB_WALDIR') || /(?:--waldir[= ]|-X ?)(\S+)/.exec(variable('POSTGRES_INITDB_ARGS'))?.[1];
  const isReplaced = (path: string): boolean => upgrade.to.mounts.some(({ target }) => path.startsWith(`${target}/`));
  return [
    ...(variable('POSTGRES_HOST_AUTH_METHOD') === 'scram-sha-256' ? named('md5') : []).map(
      (role) =>
        `role ${role} has an MD5 password, which POSTGRES_HOST_AUTH_METHOD=scram-sha-256 rejects; remove the variable, or set the password again with password_encryption=scram-sha-256`,
    ),
    ...named('closed').map(
      (name) => `database ${name} accepts no connections, so no dump has it; allow them, or drop it`,
    ),
    ...named('tablespace').map(
      (name) => `tablespace ${name} is outside of the data directory; move its tables, and drop it`,
    ),
    ...named('log').map((path) => `its write-ahead log is in ${path}; move that into the data directory, as pg_wal`),
    ...(newLog === undefined || isReplaced(newLog)
      ? []
      : [`the new version would write its log to ${newLog}, which the upgrade does not keep; remove that setting`]),
    ...named('extension').flatMap((extension) => extensionObstacle(upgrade, extension) ?? []),
  ];
}

function extensionObstacle({ from, to }: Pick<DataUpgrade, 'from' | 'to'>, extension: string): string | undefined {
  const [name = '', version = ''] = extension.split(' ');
  const [old, next] = [exactImageOf(from.spec), exactImageOf(to.spec)];
  const major = Number(majorVersionOf(next));
  if (major >= (removedExtensions.get(name) ?? Infinity))
    return `PostgreSQL ${major} lacks the extension ${name}; drop the extension in each database`;
  if (addedExtensions.test(name) && officialImage.test(next) && !officialImage.test(old))
    return `the image ${to.spec.task.container.image} lacks the extension ${name}; use an image that has it, or drop the extension in each database`;
  if (name !== 'timescaledb' || !/timescaledb(-ha)?([:@]|$)/.test(next)) return undefined;
  // The tags are like `2.17.2-pg17`, or `pg17.2-ts2.17.2` for the image with Patroni.
  const tagged = /(?::|-ts)(\d+\.\d+\.\d+)(?:-|@|$)/.exec(next)?.[1];
  return tagged === version
    ? undefined
    : `TimescaleDB loads only a dump of its own version, and the data has ${version}; use a tag that names that version, or first run ALTER EXTENSION timescaledb UPDATE`;
}
