/** The commands of an upgrade in PostgreSQL's official image, and in those that are built on it. They work from version 9.6. */
import { quoteForShell } from '../../base/text/command-line.ts';
import { valueOf, type ServerScripts } from './server-scripts.ts';

const login = `user="${valueOf('POSTGRES_USER')}"
export PGUSER="\${user:-postgres}" PGPASSWORD="\${PGPASSWORD:-${valueOf('POSTGRES_PASSWORD')}}" PGOPTIONS='-c statement_timeout=0'`;

/** `ask` runs its argument once, and `each` runs it in every database. */
const prelude = String.raw`${login}
run() { printf '%s\n' "$2" | PGDATABASE=$1 psql -XAtqw -v ON_ERROR_STOP=1; }
ask() { run template1 "$1"; }
each() {
  names=$(ask 'SELECT datname FROM pg_database WHERE datallowconn') &&
  printf '%s\n' "$names" | while IFS= read -r name; do run "$name" "$1" || exit; done
}`;

const ask = (sql: string): string => `ask ${quoteForShell(sql)}`;
const each = (sql: string): string => `each ${quoteForShell(sql)}`;
const script = (...commands: string[]): string => `${prelude}\n${commands.join(' &&\n')}`;

const roles = `(SELECT *, CASE WHEN rolpassword LIKE 'md5%' THEN 'md5' WHEN rolpassword LIKE 'SCRAM-%' THEN 'scram-sha-256' END AS method
  FROM pg_authid WHERE rolname !~ '^pg_') AS role`;

/** Defines `rules`, the lines of pg_hba.conf for other hosts. Version 9.6 has no view of them, and no better method than MD5. */
const withRules = String.raw`SELECT CASE WHEN to_regclass('pg_hba_file_rules') IS NULL
  THEN $$SELECT '{all}'::text[] AS user_name, 'md5'::text AS auth_method$$
  ELSE $$SELECT user_name, auth_method FROM pg_hba_file_rules
    WHERE type != 'local' AND address NOT IN ('127.0.0.1', '::1', 'localhost') AND database != '{replication}'$$ END AS rules \gset
WITH rules AS (:rules)`;

/** The roles that a client on another host can log in as. A rule with the method `md5` accepts both kinds of password. */
const logins = `${roles} WHERE rolcanlogin AND EXISTS (SELECT FROM rules
  WHERE (user_name && ARRAY['all', rolname::text] OR user_name && ARRAY(SELECT '+' || g.rolname FROM pg_roles g WHERE pg_has_role(role.rolname, g.oid, 'member')))
  AND CASE auth_method WHEN 'reject' THEN false WHEN 'scram-sha-256' THEN method = auth_method
    ELSE auth_method NOT IN ('md5', 'password') OR method IS NOT NULL END)`;

const serverFacts = `${withRules}
SELECT 'role ' || rolname FROM ${roles}
UNION ALL SELECT 'database ' || datname FROM pg_database WHERE NOT datallowconn AND datname != 'template0'
UNION ALL SELECT 'the login of ' || rolname FROM ${logins}
UNION ALL SELECT format('the %s password of %s', method, rolname) FROM ${roles} WHERE method IS NOT NULL
UNION ALL SELECT format('%s for %s', attribute, rolname) FROM ${roles}, LATERAL (VALUES ('SUPERUSER', rolsuper), ('INHERIT', rolinherit),
  ('CREATEDB', rolcreatedb), ('CREATEROLE', rolcreaterole), ('REPLICATION', rolreplication), ('BYPASSRLS', rolbypassrls)) AS a(attribute, has) WHERE has
UNION ALL SELECT format('the role %s%s for %s', roleid::regrole, CASE WHEN admin_option THEN ' with admin option' END, rolname)
  FROM pg_auth_members JOIN ${roles} ON member = quote_ident(rolname)::regrole
UNION ALL SELECT format('the setting %s%s%s', split_part(setting, '=', 1), ' for ' || rolname, ' in database ' || datname)
  FROM pg_db_role_setting LEFT JOIN pg_roles r ON r.oid = setrole LEFT JOIN pg_database d ON d.oid = setdatabase, unnest(setconfig) AS setting
  WHERE setting NOT LIKE 'timescaledb.restoring=%'`;

/** The objects of an extension are left out, because its new version may have others, and may fill its tables differently. */
const isOwn = (catalog: string): string =>
  `o.oid >= 16384 AND o.oid NOT IN (SELECT objid FROM pg_depend WHERE classid = '${catalog}'::regclass AND deptype = 'e')`;

/** The objects whose privileges a dump gives relative to defaults that differ between versions, or that only a whole server's dump has. */
const containers = `SELECT 'database' AS kind, datname AS name, datdba AS owner, coalesce(datacl, acldefault('d', datdba)) AS acl
  FROM pg_database WHERE datname = current_database()
  UNION ALL SELECT 'schema', nspname, nspowner, coalesce(nspacl, acldefault('n', nspowner)) FROM pg_namespace WHERE nspname = 'public'`;

const granteeName = `CASE grantee WHEN 0 THEN 'PUBLIC' ELSE grantee::regrole::text END`;

const databaseFacts = `DO $$ DECLARE one regclass; counted bigint; total bigint := 0; BEGIN
  FOR one IN SELECT oid FROM pg_class o WHERE relkind = 'r' AND relpersistence != 't' AND ${isOwn('pg_class')}
  LOOP EXECUTE format('SELECT count(*) FROM ONLY %s', one) INTO counted; total := total + counted; END LOOP;
  PERFORM set_config('upgrade.total', total::text, false);
END $$;
SELECT 'database ' || current_database() || chr(9) || current_setting('upgrade.total');
SELECT format('extension %s%s in database %s', extname, CASE extname WHEN 'timescaledb' THEN ' ' || extversion END, current_database()) FROM pg_extension`;

const identity = (catalog: string, column = '0'): string =>
  `(pg_identify_object('${catalog}'::regclass, o.oid, ${column})).identity`;

// An owner or a superuser needs no privileges, and only version 17 and later have MAINTAIN.
const privileges = `SET client_encoding = 'UTF8';
WITH objects(kind, name, owner, acl) AS (
  SELECT kind, quote_ident(name), owner, acl FROM (${containers}) AS container
  UNION ALL SELECT 'schema', quote_ident(nspname), nspowner, coalesce(nspacl, acldefault('n', nspowner)) FROM pg_namespace o
    WHERE nspname !~ '^(pg_|public$|information_schema$)' AND ${isOwn('pg_namespace')}
  UNION ALL SELECT CASE relkind WHEN 'S' THEN 'sequence' ELSE 'table' END, ${identity('pg_class')}, relowner, relacl FROM pg_class o
    WHERE relkind IN ('r', 'p', 'v', 'm', 'f', 'S') AND relpersistence != 't' AND ${isOwn('pg_class')}
  UNION ALL SELECT 'column', ${identity('pg_class', 'attnum')}, NULL, attacl FROM pg_attribute JOIN pg_class o ON o.oid = attrelid
    WHERE attacl IS NOT NULL AND NOT attisdropped AND ${isOwn('pg_class')}
  UNION ALL SELECT 'function', ${identity('pg_proc')}, proowner, coalesce(proacl, acldefault('f', proowner)) FROM pg_proc o
    WHERE pronamespace::regnamespace::text !~ '^pg_' AND ${isOwn('pg_proc')}
    AND o.oid NOT IN (SELECT objid FROM pg_depend WHERE classid = 'pg_proc'::regclass AND deptype = 'i')
  UNION ALL SELECT 'type', ${identity('pg_type')}, typowner, coalesce(typacl, acldefault('T', typowner)) FROM pg_type o
    WHERE typtype IN ('d', 'e') AND ${isOwn('pg_type')}
  UNION ALL SELECT 'large object', oid::text, lomowner, lomacl FROM pg_largeobject_metadata
  UNION ALL SELECT 'future objects', format('(%s)', ${identity('pg_default_acl')}), NULL, defaclacl FROM pg_default_acl o
), rights(kind, name, grantee, privilege) AS (
  SELECT kind, name, owner, 'ownership of' FROM objects WHERE owner IS NOT NULL
  UNION SELECT kind, name, grantee, concat(privilege_type, CASE WHEN is_grantable THEN ' with grant option' END, ' on')
    FROM objects, aclexplode(nullif(acl, '{}')) WHERE privilege_type != 'MAINTAIN' AND grantee IS DISTINCT FROM owner
)
SELECT format('%s %s %s for %s in database %s', privilege, kind, name, ${granteeName}, current_database()) FROM rights
  WHERE grantee NOT IN (SELECT oid FROM pg_roles WHERE rolsuper)`;

// Each line of the new server is doubled, so a unique line is one that only the old server has. `~` sorts last, and shows that all ran.
const comparePrivileges = String.raw`export LC_ALL=C
lost=$({ ${each(privileges)} | sed p; cat; } | sort | uniq -u | head -n 3)
[ "$lost" != '~' ] || exit 0
printf 'the new server lacks %s\n' "$lost" | sed '/^~$/d' | sed '$!s/$/,/' >&2
exit 1`;

/**
 * Prints a script for the new server that runs each `statement` of the query there, in the database of the same name, if `guard` holds.
 * A role or database that the dump lacks is skipped, so that the comparison can name it.
 */
const forNewServer = (query: string): string =>
  String.raw`SELECT format('SELECT %L WHERE current_database() = %L AND %s \gexec', statement, current_database(), guard) FROM (${query}) AS q(statement, guard)`;
const hasRole = (name: string): string => `format('to_regrole(%L) IS NOT NULL', ${name})`;

const timescaleHook = (name: string): string =>
  String.raw`SELECT format('SELECT %s.timescaledb_${name}_restore()', extnamespace::regnamespace) FROM pg_extension WHERE extname = 'timescaledb' \gexec`;

// PostGIS's image creates these schemas in the application's database, and a dump of that database alone would fail to create them again.
const dropPostgisSchemas = `name="${valueOf('POSTGRES_DB')}" && export APP_DATABASE="\${name:-$PGUSER}" && ${each(
  String.raw`\set application ${'`echo "$APP_DATABASE"`'}
SELECT 'DROP SCHEMA IF EXISTS tiger, tiger_data, topology CASCADE' FROM pg_extension
  WHERE extname = 'postgis' AND current_database() = :'application' \gexec`,
)}`;

const containerRights = `SELECT format('ALTER %s %I OWNER TO %s; REVOKE ALL ON %1$s %2$I FROM PUBLIC', kind, name, owner::regrole)
    || coalesce(string_agg(format('; GRANT %s ON %s %I TO %s%s', privilege_type, kind, name, ${granteeName},
      CASE WHEN is_grantable THEN ' WITH GRANT OPTION' END), '') FILTER (WHERE grantee IS NOT NULL), ''),
  concat_ws(' AND ', CASE kind WHEN 'schema' THEN 'to_regnamespace(''public'') IS NOT NULL' END, ${hasRole('owner::regrole')},
    string_agg(${hasRole('grantee::regrole')}, ' AND ') FILTER (WHERE grantee != 0))
  FROM (${containers}) AS container LEFT JOIN LATERAL aclexplode(nullif(acl, '{}')) ON true GROUP BY kind, name, owner`;

// The image writes the method that its version has by default, unless the variable names one. With `scram-sha-256`, no MD5 password works.
const acceptMd5 = String.raw`{ [ -n "$POSTGRES_HOST_AUTH_METHOD" ] || {
  file=$(${ask(`SELECT current_setting('hba_file') FROM ${roles} WHERE rolcanlogin AND method = 'md5'
    AND current_setting('hba_file') = current_setting('data_directory') || '/pg_hba.conf' LIMIT 1`)}) &&
  { [ -z "$file" ] || { rules=$(sed 's/^host all all all scram-sha-256$/host all all all md5/' "$file") && printf '%s\n' "$rules" >"$file"; }; }
}; }`;

export const postgres: ServerScripts = {
  ready: 'pg_isready -q -h 127.0.0.1',
  list: script(ask(serverFacts), each(databaseFacts)),
  privileges: { dump: script(each(privileges), "echo '~'"), load: script(comparePrivileges) },
  survey: script(
    ask(`${withRules} SELECT 'md5 ' || rolname FROM ${logins} AND method = 'md5'
      UNION ALL SELECT 'closed ' || datname FROM pg_database WHERE NOT datallowconn AND datname != 'template0'
      UNION ALL SELECT 'tablespace ' || spcname FROM pg_tablespace WHERE spcname !~ '^pg_'`),
    each(`SELECT 'extension ' || extname || ' ' || extversion FROM pg_extension`),
    `data=$(ask 'SHOW data_directory')`,
    'for log in pg_wal pg_xlog; do [ ! -L "$data/$log" ] || echo "log $(readlink -f "$data/$log")"; done',
  ),
  // A template cannot be dropped, so the dump could not replace one that the image has created, such as `template_postgis`.
  before: {
    dump: script(
      each(
        forNewServer(
          `SELECT format('ALTER DATABASE %I IS_TEMPLATE false', current_database()), 'true'::text WHERE current_database() != 'template1'`,
        ),
      ),
      'echo',
    ),
    load: script('each "$(cat)"', dropPostgisSchemas, each(timescaleHook('pre'))),
  },
  dump: script('pg_dumpall --clean --if-exists'),
  // Roles come before the first database. Those that the image or an init script has created are altered instead of dropped, because they
  // own objects. From version 16, a grantor needs a right that it did not need before, so the memberships of older dumps get no grantor.
  // The releases of `psql` before August 2025 do not know `\restrict`, which later dumps contain. Rows pass unchanged.
  load: String.raw`${prelude}
unknown='/^\\(un)?restrict [A-Za-z0-9]{63}$/d'
! ask '\restrict key' 2>/dev/null || unknown=
sed -E '/^COPY .* FROM stdin;$/,/^\\\.$/b
'"$unknown"'
1,/^\\connect /{
  /^DROP ROLE /d
  s/^CREATE ROLE .*;$/DO $role$ BEGIN & EXCEPTION WHEN duplicate_object THEN END $role$;/
  / INHERIT /!s/^(GRANT .*) GRANTED BY .*;$/\1;/
}
s/^CREATE EXTENSION IF NOT EXISTS timescaledb WITH SCHEMA (.*);$/& SELECT \1.timescaledb_pre_restore();/' |
  psql -Xq -o /dev/null -v ON_ERROR_STOP=1 -d postgres`,
  after: {
    dump: script(
      each(
        forNewServer(`${containerRights}
          UNION ALL SELECT format('ALTER DATABASE %I IS_TEMPLATE true', datname), 'true' FROM pg_database WHERE datname = current_database() AND datistemplate`),
      ),
      ask(
        forNewServer(
          `SELECT format('ALTER ROLE %I PASSWORD %L', rolname, rolpassword), ${hasRole('quote_ident(rolname)')} FROM ${roles} WHERE method IS NOT NULL`,
        ),
      ),
    ),
    load: script(
      'each "$(cat)"',
      each(timescaleHook('post')),
      acceptMd5,
      ask('SELECT pg_reload_conf()'),
      each('ANALYZE'),
    ),
  },
};
