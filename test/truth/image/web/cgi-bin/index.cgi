#!/bin/sh
# Serves a page. With a query, it first stores that query as a row in the database.
answer() { printf 'Status: %s X\r\nContent-Length: 0\r\n\r\n' "$1"; exit; }
# Whether this request is among the share, in percent, that a control file holds.
strikes() { [ -e "/control/$1" ] && read -r percent <"/control/$1" && [ $((RANDOM % 100)) -lt "$percent" ]; }
[ ! -e "/control/hang-$TASK" ] || exec sleep 20
if strikes fail || strikes "fail-$TASK" || { [ "$RELEASE" = failing ] && strikes release; }; then
  echo "$LOG_error" >&2
  answer 500
fi
if strikes slow; then
  echo "$LOG_slow" >&2
  sleep 3
fi
if [ -n "$QUERY_STRING" ] && ! timeout 3 wget -q -O /dev/null "$DATABASE_URL/cgi-bin/insert?$QUERY_STRING" 2>/dev/null; then
  echo "$LOG_noDatabase" >&2
  answer 500
fi
answer 200
