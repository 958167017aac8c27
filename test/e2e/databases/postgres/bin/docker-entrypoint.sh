#!/bin/sh
# Behaves as the official image does: it reads its variables and runs the init scripts only if the data directory is empty, on a temporary
# server that has only a socket. IMAGE_INIT_SCRIPTS stands for the scripts that a derived image adds.
set -e
[ "$1" = postgres ] || exec "$@"
if [ "$(id -u)" = 0 ]; then
  [ -z "$POSTGRES_PASSWORD_FILE" ] || export POSTGRES_PASSWORD="$(cat "$POSTGRES_PASSWORD_FILE")"
  mkdir -p "$PGDATA"
  chown -R nobody "$PGDATA"
  chmod 700 "$PGDATA"
  exec start-stop-daemon -S -p /none -c nobody:nogroup -x /bin/docker-entrypoint.sh -- "$@"
fi
set -- "$@" -c jit=off
if [ ! -s "$PGDATA/PG_VERSION" ]; then
  if [ "$PGDATA" != /var/lib/postgresql/data ] && [ "${PG_VERSION%.*}" -ge 18 ]; then
    others=$(find /var/lib/postgresql -maxdepth 3 -name PG_VERSION; grep -o ' /var/lib/postgresql/data ' /proc/mounts || true)
    [ -z "$others" ] || { echo "Error: this version does not use $others" >&2; exit 1; }
  fi
  : "${POSTGRES_USER:=postgres}" "${POSTGRES_DB:=$POSTGRES_USER}"
  echo "${POSTGRES_PASSWORD:?the superuser has no password}" >/tmp/password
  initdb -U "$POSTGRES_USER" --pwfile /tmp/password --no-locale -E UTF8 --no-sync $POSTGRES_INITDB_ARGS
  echo "host all all all ${POSTGRES_HOST_AUTH_METHOD:-$("$@" -C password_encryption)}" >>"$PGDATA/pg_hba.conf"
  echo "listen_addresses = '*'" >>"$PGDATA/postgresql.conf"
  sql() { PGPASSWORD=$POSTGRES_PASSWORD psql -X -v ON_ERROR_STOP=1 -U "$POSTGRES_USER" "$@"; }
  pg_ctl -w -o "-c listen_addresses='' -c jit=off" start
  [ "$POSTGRES_DB" = postgres ] || sql -d postgres -c "CREATE DATABASE \"$POSTGRES_DB\""
  for script in $IMAGE_INIT_SCRIPTS /docker-entrypoint-initdb.d/*; do
    case $script in
      *.sql) sql -d "$POSTGRES_DB" -f "$script" ;;
      *.sh) . "$script" ;;
    esac
  done
  pg_ctl -w -m fast stop
fi
exec "$@"
