# Sourced by test/run: remembers which jobs have passed. Each pass is an empty file in $passes, named by the hash of the job's inputs.
# A selection has one job on each line: its kind, its name, that hash and its group.

# without_passes: prints the jobs on standard input that have not passed with their present inputs
without_passes() {
  local kind name hash group
  while read -r kind name hash group; do
    [ -e "$passes/$hash" ] || echo "$kind $name $hash $group"
  done
}

# note_passes JOB EXIT-CODE NAME…: appends those of the job's checks or test files that passed to $logs/passed.
# A job that failed although no test did has crashed or was killed, so its list of outcomes cannot be trusted.
note_passes() {
  local job=$1 code=$2
  if [ "$code" = 0 ] && ! has_skips "$job"; then
    printf '%s\n' "${@:3}"
  elif [ "$code" = 0 ] || { [ "$code" = 1 ] && grep -qsxE 'error|timeout' "$logs/$job.outcomes"; }; then
    sed -n 's/^passed //p' "$logs/$job.outcomes"
  fi >>"$logs/passed"
}

# remember_passes SELECTION-AT-START SELECTION-NOW: a job whose inputs were edited during the run is not remembered, because it is
# unknown which version of them it tested.
remember_passes() {
  mkdir -p "$passes"
  comm -12 <(sort <<<"$1") <(sort <<<"$2") |
    awk -v passes="$passes" 'FILENAME != "-" { passed[$1]; next } $2 in passed { print passes "/" $3 }' "$logs/passed" - | xargs -r touch
}
