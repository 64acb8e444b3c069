# shellcheck shell=bash
# Runs the steps of .ci/run. The first failure ends the script, and stops all steps that run in the background.

logs=${CI_LOGS:-target/ci}
mkdir -p "$logs"
summary=()
# The process ID of each background step that has not been finished, by its name.
declare -A running=()

# step COMMAND…: runs the command, and prints its duration.
step() {
    echo "==> $*"
    local start=$SECONDS
    if ! "$@"; then
        echo "<== FAILED after $((SECONDS - start)) s: $*"
        echo "ci: FAILED at: $*"
        exit 1
    fi
    echo "<== $((SECONDS - start)) s: $*"
    summary+=("$(printf '%5d s  %s' $((SECONDS - start)) "$*")")
    local name
    for name in "${!running[@]}"; do
        if [[ -s $logs/$name.status && $(< "$logs/$name.status") != 0 ]]; then step finish "$name"; fi
    done
}

# start NAME COMMAND…: starts the command in the background. `step finish NAME` must follow. In a function that is
# started this way, `set -e` has no effect: join its commands with `&&`.
start() {
    echo "==> in the background, as $1: ${*:2}"
    : > "$logs/$1.status"
    # With job control, the command and its children get a process group, so that they can be stopped together.
    set -m
    (
        # After SIGTERM, wait until the command has cleaned up.
        trap : TERM
        start=$SECONDS status=0
        "${@:2}" || status=$?
        echo "$1 took $((SECONDS - start)) s in the background"
        echo "$status" > "$logs/$1.status"
    ) < /dev/null &> "$logs/$1.log" &
    running[$1]=$!
    set +m
}

# start_idle NAME COMMAND…: like `start`, but the command gets only CPU time that no other step needs. It therefore does
# not make tests miss their deadlines. It must have no short deadline itself.
start_idle() {
    start "$1" with_lowest_priority "${@:2}"
}

# Only for background steps: the calling shell keeps the priority.
with_lowest_priority() {
    local pid=$BASHPID
    chrt --idle --pid 0 "$pid" 2> /dev/null || renice -n 19 -p "$pid" > /dev/null
    "$@"
}

# finish NAME: waits for a background step, prints its output, and fails if the step has failed.
finish() {
    # The status comes from a file, because bash does not always remember that of a process that ended long ago.
    wait "${running[$1]}" 2> /dev/null || true
    unset "running[$1]"
    cat "$logs/$1.log"
    [[ $(< "$logs/$1.status") == 0 ]]
}

# Prints the duration of each step.
summarize() {
    local name
    for name in "${!running[@]}"; do step finish "$name"; done
    printf '%s\n' "${summary[@]}"
    echo "ci: all ${#summary[@]} steps passed in $SECONDS s"
}

stop_background_steps() {
    local name
    for name in "${!running[@]}"; do
        [[ -s $logs/$name.status ]] || kill -- "-${running[$name]}" 2> /dev/null || true
    done
    wait
}
trap stop_background_steps EXIT
