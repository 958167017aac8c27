# What steps.sh and arm64/steps.sh share.
set -euo pipefail
shopt -s inherit_errexit

fail() { echo "FAILED: $*" >&2; exit 1; }
on() { tsctl machine ssh "$@"; }

# prints PATTERN COMMAND...: the command succeeds and its output matches.
prints() {
  local output
  output=$("${@:2}" 2>&1) && [[ $output =~ $1 ]] && return
  printf 'expected /%s/ from %s, got:\n%s\n' "$1" "${*:2}" "$output" >&2
  return 1
}
refused() { ! "$@"; }

# The limit only catches hangs: emulation is slow. Most attempts start Node.js in a VM, so a slow one is followed by a longer pause,
# which leaves the CPU to the work that is awaited.
eventually() {
  local end=$((SECONDS + 900)) began=$SECONDS
  until "$@" >/dev/null 2>&1; do
    [ $SECONDS -lt $end ] || "$@" || fail "timed out: $*"
    sleep $((SECONDS - began < 15 ? 2 * (SECONDS - began) + 2 : 30))
    began=$SECONDS
  done
}

# These lists print the problems and risks of their subjects on standard error.
nodes() { tsctl machine ls --format '{{.Name}}={{.Status}}' 2>/dev/null | xargs; }
nodes_of() { tsctl service ps --filter desired-state=running --format '{{.Node}}' "$1" 2>/dev/null | sort | xargs; }

# copy_of VOLUME EXPRESSION: evaluates a property of the replicated volume's current copy.
copy_of() { tsctl volume ls --cluster -o json | node -p "JSON.parse(fs.readFileSync(0)).find((copy) => copy.source === '$1' && copy.protection).$2"; }
has_standby_after() { prints '^true$' copy_of "$1" "protection.standbys.some((standby) => standby.takenAtMs > $2 && !standby.error)"; }
vm_time_ms() { on "$1" date +%s%3N; }

# run_steps [STEP...]: without arguments, runs those of $steps that have not passed yet.
run_steps() {
  prints '^v20\.' node --version
  prints /lib/node_modules/tallship/ readlink -f "$(command -v tsctl)"
  echo "client: $(tsctl --version) on Node.js $(node --version)"
  mkdir -p ~/attempted ~/passed
  for step in ${*:-$steps}; do
    [ $# != 0 ] || [ ! -e ~/passed/"$step" ] || continue
    echo "=== $step"
    start=$SECONDS
    trap 'touch ~/attempted/"$step"; echo "=== $step failed after $((SECONDS - start)) s"' EXIT
    "step_$step"
    trap - EXIT
    touch ~/passed/"$step"
    echo "=== $step passed in $((SECONDS - start)) s"
  done
}
