/** The commands of an upgrade in MariaDB's official image. */
import { valueOf, type ServerScripts } from './server-scripts.ts';

// From version 11.4, a client requires TLS by default, which the server may have turned off.
const mariadbLogin = `login='-uroot --skip-ssl'
password="${valueOf('MARIADB_ROOT_PASSWORD')}"; export MYSQL_PWD="\${password:-${valueOf('MYSQL_ROOT_PASSWORD')}}"`;

// Administrative privileges are left out, because versions split and rename them.
const applicationPrivileges =
  '^(SELECT|INSERT|UPDATE|DELETE|CREATE|DROP|ALTER|INDEX|REFERENCES|EXECUTE|TRIGGER|EVENT|LOCK|SHOW VIEW)';

export const mariadb: ServerScripts = {
  ready: 'mariadb-admin --skip-ssl ping --silent -h 127.0.0.1',
  // The history of a system-versioned table counts, so that an upgrade fails instead of dropping it. `--dump-history` does not help: from
  // version 11.5, the current rows of an older dump are loaded as deleted ones.
  list: `${mariadbLogin}
mariadb $login -Nsr --delimiter=// mysql <<'END'
SELECT CONCAT('user ', user, '@', host) FROM mysql.user WHERE user NOT IN ('healthcheck', 'mysql', 'mariadb.sys') AND is_role = 'N'//
SELECT CONCAT('the password method ', plugin, ' of ', user, '@', host) FROM mysql.user
  WHERE user NOT IN ('healthcheck', 'mysql', 'mariadb.sys') AND authentication_string != ''//
SELECT CONCAT('the role ', role, ' of ', user, '@', host) FROM mysql.roles_mapping WHERE admin_option = 'N'//
SELECT CONCAT(privilege_type, ' on ', object, ' for ', grantee) FROM (
  SELECT grantee, privilege_type, 'the server' AS object FROM information_schema.user_privileges
  UNION ALL SELECT grantee, privilege_type, CONCAT('database ', table_schema) FROM information_schema.schema_privileges
  UNION ALL SELECT grantee, privilege_type, CONCAT('table ', table_schema, '.', table_name) FROM information_schema.table_privileges
  UNION ALL SELECT grantee, privilege_type, CONCAT('column ', table_schema, '.', table_name, '.', column_name) FROM information_schema.column_privileges
) AS granted WHERE grantee NOT RLIKE '^.(healthcheck|mysql|mariadb.sys).@' AND privilege_type RLIKE '${applicationPrivileges}'//
FOR db IN (SELECT schema_name AS name FROM information_schema.schemata
  WHERE schema_name NOT IN ('mysql', 'sys', 'information_schema', 'performance_schema', 'lost+found', '#mysql50#lost+found')) DO
  SET @total = 0;
  FOR one IN (SELECT table_name AS name, IF(table_type = 'BASE TABLE', '', ' FOR SYSTEM_TIME ALL') AS period_clause FROM information_schema.tables
    WHERE table_schema = BINARY db.name AND table_type IN ('BASE TABLE', 'SYSTEM VERSIONED')) DO
    SET @query = CONCAT('SELECT @total + COUNT(*) INTO @total FROM \`', REPLACE(db.name, '\`', '\`\`'), '\`.\`', REPLACE(one.name, '\`', '\`\`'), '\`', one.period_clause);
    EXECUTE IMMEDIATE @query;
  END FOR;
  SELECT CONCAT('database ', db.name), @total;
END FOR//
END`,
  // Users that the image has created are altered, in case their passwords have changed. Its user `healthcheck` is left out, because that
  // user's random password is in a file of the data directory.
  dump: String.raw`${mariadbLogin}
mariadb-dump $login --all-databases --ignore-database=mysql --ignore-database=sys --add-drop-database --routines --events --hex-blob \
  --single-transaction --max-allowed-packet=1G &&
users=$(mariadb-dump $login --system=users --insert-ignore) &&
printf '%s\n' "$users" | sed -E '/.healthcheck.@/d; /^CREATE USER IF NOT EXISTS /{p;s//ALTER USER /;}'`,
  load: `${mariadbLogin}
mariadb $login -e 'SET GLOBAL max_allowed_packet = 1073741824' && mariadb $login --binary-mode --max-allowed-packet=1G`,
};
