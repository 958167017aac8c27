/** Substitutes for the official images of PostgreSQL and MariaDB, made of what test/install-postgres and test/install-mariadb install. */
import { existsSync, globSync } from 'node:fs';
import { join } from 'node:path';
import type { ImageRecipe } from '../../../deploy/stacks/make-image.ts';
import { skipUnless } from '../../../proto/testing/requirements.ts';

export const postgresPrefix = (major: number): string => `/var/cache/tallship-test/postgres-${major}`;
export const postgisPrefix = (major: number): string => `/var/cache/tallship-test/postgis-${major}`;
export const postgisInitScript = join(import.meta.dirname, 'postgis.sh');
const mariadbRoot = (tag: string): string => `/var/cache/tallship-test/mariadb-${tag}`;

export const withoutPostgres = skipUnless(
  [15, 17, 18].every((major) => existsSync(`${postgresPrefix(major)}/bin/postgres`)),
  'needs PostgreSQL 15, 17 and 18, which test/install-postgres installs',
);

export const withoutMariadb = skipUnless(
  ['10.11', '11.8'].every((tag) => existsSync(mariadbRoot(tag))),
  'needs MariaDB 10.11 and 11.8, which test/install-mariadb installs',
);

export function postgresImage(tag: string): ImageRecipe {
  return imageFrom(postgresPrefix, tag);
}

/** Version 17 has GNU sed, as the official images for Debian have. The others have BusyBox's, as those for Alpine have. */
function imageFrom(prefixOf: (major: number) => string, tag: string): ImageRecipe {
  const major = Number.parseInt(tag, 10);
  const prefix = prefixOf(major);
  const programs = 'postgres initdb pg_ctl psql pg_isready pg_dump pg_dumpall pg_restore vacuumdb'.split(' ');
  const files = 'lib/{plpgsql,dict_snowball}.so,share/{*.{sql,sample,bki,txt},timezonesets,tsearch_data,zoneinfo/UTC}';
  const volume = major < 18 ? '/var/lib/postgresql/data' : '/var/lib/postgresql';
  return {
    name: `library/postgres:${tag}`,
    programs: [...programs.map((name) => `${prefix}/bin/${name}`), ...(major === 17 ? ['/usr/bin/sed'] : [])],
    files: globSync(`${prefix}/{${files},share/extension/plpgsql*}`),
    overlay: join(import.meta.dirname, 'postgres'),
    environment: [
      `PATH=${prefix}/bin:/usr/bin:/bin`,
      `PGDATA=${major < 18 ? volume : `${volume}/${major}/docker`}`,
      `PG_VERSION=${tag}`,
    ],
    entrypoint: ['docker-entrypoint.sh'],
    command: ['postgres'],
    exposedPorts: ['5432/tcp'],
    volumes: [volume],
    stopSignal: 'SIGINT',
  };
}

export function postgisImage(tag: string): ImageRecipe {
  const prefix = postgisPrefix(Number.parseInt(tag, 10));
  const { programs, files = [], environment = [], ...base } = imageFrom(postgisPrefix, tag);
  const extensions = '{postgis,postgis_topology,postgis_tiger_geocoder,fuzzystrmatch}';
  return {
    ...base,
    name: `postgis/postgis:${tag}`,
    programs: [...programs, ...globSync(`${prefix}/lib/${extensions}{,-3}.so`)],
    files: [
      ...files,
      // The scripts that update from earlier releases are large.
      ...globSync(`${prefix}/share/extension/${extensions}{.control,--*}`).filter(
        (path) => !/postgis\w*--.*--/.test(path),
      ),
      `${prefix}/share/proj/proj.db`,
      postgisInitScript,
    ],
    environment: [...environment, `IMAGE_INIT_SCRIPTS=${postgisInitScript}`],
  };
}

export function mariadbImage(tag: string): ImageRecipe {
  const scripts = join(import.meta.dirname, 'mariadb/bin');
  return {
    name: `library/mariadb:${tag}`,
    programs: [],
    files: [scripts],
    overlay: mariadbRoot(tag),
    environment: [`PATH=${scripts}:/usr/sbin:/usr/bin:/bin`],
    entrypoint: ['docker-entrypoint.sh'],
    command: ['mariadbd'],
    exposedPorts: ['3306/tcp'],
    volumes: ['/var/lib/mysql'],
  };
}
