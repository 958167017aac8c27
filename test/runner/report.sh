# Sourced by test/run and .ci/run: collects the results of jobs in $logs/results, and prints them.

# count FIELD LOG: a total from the closing lines of Node's test runner
count() { sed -n "s/^\(ℹ\|#\) $1 \([0-9]*\)$/\2/p" "$2" | awk '{ sum += $1 } END { print sum + 0 }'; }

# record NAME EXIT-CODE SECONDS: fails if the job did. A job without tests counts as one test.
record() {
  local name=$1 code=$2 log=$logs/$1.log all passed failed skipped
  all=$(count tests "$log") passed=$(count pass "$log") failed=$(($(count fail "$log") + $(count cancelled "$log")))
  # The runner's own count leaves out skipped suites, but it marks them like skipped tests.
  skipped=$(grep -c '^ *﹣ ' "$log")
  sed -n "s/^ *﹣ /  $name: /p" "$log" >>"$logs/skipped"
  [ "$all" -gt 0 ] || all=1 passed=$((code == 0))
  [ "$code" = 0 ] || [ "$failed" -gt 0 ] || failed=1
  echo "$name $all $passed $failed $skipped $3" >>"$logs/results"
  [ "$failed" != 0 ] || { echo "✔ $name: $passed of $all passed in $3 s"; return; }
  echo "✖ $name: $failed of $all failed in $3 s (exit code $code)"
  return 1
}

has_skips() { grep -q '^ *﹣ ' "$logs/$1.log"; }

# only_timed_out NAME: whether every failure that test/runner/outcomes.ts recorded for the job is a timeout
only_timed_out() { [ "$(grep -sv '^passed ' "$logs/$1.outcomes" | sort -u)" = timeout ]; }

flaky=()
mark_flaky() {
  flaky+=("$1")
  sed -i "/^$1 /d" "$logs/results"
}

save_host_logs() {
  local directory
  for directory in "/var/tmp/tallship-lab/$TALLSHIP_TEST_LAB"/h*/log; do
    [ -d "$directory" ] || continue
    mkdir -p "$logs/$1" && cp -r "$directory" "$logs/$1/$(basename "${directory%/log}")"
  done
}

# print_totals RESULTS-FILE…
print_totals() {
  awk -v seconds=$SECONDS '{ passed += $3; failed += $4; skipped += $5 } END {
    printf "%d skipped; took %d min %d s\n%d passed, %d failed\n", skipped, seconds / 60, seconds % 60, passed, failed
  }' "$@"
}

# Failures come last, because CI systems keep the end of the output. The totals have the form of Node's own.
summarize() {
  local name failures
  echo '--- seconds per job'
  sort -k 6,6nr "$logs/results" | awk '{ print $1 "=" $6 }' | xargs | fold -s -w 140
  failures=$(awk '$4 > 0 { print $1 }' "$logs/results" | xargs)
  for name in $failures; do
    [ ! -d "$logs/$name" ] || tail -n 30 "$logs/$name"/*/agent.log
  done
  for name in "${flaky[@]}" $failures; do
    echo "--- $name"
    sed -n '/^✖ failing tests:/,$p' "$logs/$name.log" | grep -v '^ *at .*node:' || tail -n 100 "$logs/$name.log"
  done
  [ ! -s "$logs/skipped" ] || { echo '--- skipped'; cat "$logs/skipped"; }
  awk -v ms=$((SECONDS * 1000)) '{ all += $2; passed += $3; failed += $4; skipped += $5 } END {
    printf "\nℹ tests %d\nℹ suites 0\nℹ pass %d\nℹ fail %d\nℹ cancelled 0\nℹ skipped %d\nℹ todo 0\nℹ duration_ms %d\n", all, passed, failed, skipped, ms
  }' "$logs/results"
  [ ${#flaky[@]} = 0 ] || echo "FLAKY, timed out and passed on a second run: ${flaky[*]}"
  [ -z "$failures" ] || echo "failed: $failures (full output in $logs)"
  print_totals "$logs/results"
  [ -z "$failures" ]
}
