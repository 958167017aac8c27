# A client that asks Sentinel for the current primary.
ask() { redis-cli -h "$sentinel" -p 26379 sentinel "$@"; }
field() { grep -x -A 1 "$1" | grep -vx -e "$1" -e -- | xargs; }
primary() { ask get-master-addr-by-name main | head -n 1; }
# A replica that connects before the primary's node has learned of it is known by its task's address.
service_at() {
  [ -n "$1" ] || return 0
  for name in primary replica tasks.replica; do
    [ "$(address-of $name)" != "$1" ] || { echo ${name#tasks.}; return; }
  done
}

sentinel=sentinel1
case $1 in
  topology)
    for sentinel in sentinel1 sentinel2 sentinel3; do
      echo "primary: $(service_at "$(primary)")," \
        "replica: $(service_at "$(ask replicas main | field ip)") ($(ask replicas main | field master-link-status))," \
        "other sentinels: $(ask master main | field num-other-sentinels)"
    done
    ;;
  primaries) for sentinel in sentinel1 sentinel2 sentinel3; do service_at "$(primary)"; done ;;
  count-replicated) printf 'incr visits\nwait 1 15000\n' | redis-cli -h "$(primary)" ;;
  count) redis-cli -h "$(primary)" incr visits ;;
  crash) redis-cli -h "$(primary)" shutdown nosave ;;
  old-primary) redis-cli -h primary role | head -n 1; redis-cli -h primary get visits ;;
esac
