# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash
# ./dev sim --mutants: do the simulations find the bugs that they should?

# Plants each bug of tests/sim/mutants, one at a time, into a copy of the tree, builds the simulation
# there and runs it on seeds 1..N until one breaks a rule. Without the bug, that seed must pass.
# What a run that does not end in a broken rule says (it does not build, a CHECK fails, it
# hangs) is no finding. The copy stays in build/mutants, so that the next time little is built.
# Usage: run_mutants [--seeds N] [NAME...]
run_mutants() {
  local seeds=1000
  if [ "${1:-}" = --seeds ]; then
    seeds="${2:-}"
    shift 2 || true
  fi
  [[ "$seeds" =~ ^[1-9][0-9]*$ ]] || die "--seeds needs a number"
  setup
  local tree=build/mutants/tree names=("$@") name patch failed=() verdict
  if [ ${#names[@]} = 0 ]; then
    for patch in tests/sim/mutants/*/*.patch; do
      names+=("$(basename "$patch" .patch)")
    done
  fi
  for name in "${names[@]}"; do
    compgen -G "tests/sim/mutants/*/$name.patch" >/dev/null || die "no mutant '$name' in tests/sim/mutants"
  done

  mutant_tree "$tree"
  local programs program
  mapfile -t programs < <(for name in "${names[@]}"; do mutant_program "$name"; done | cut -d : -f 1 | sort -u)
  mutant_build "$tree" "${programs[@]}" || die "the copy does not build, see build/mutants/build.log"
  for program in "${programs[@]}"; do cp "$tree/build/release/tests/$program" "build/mutants/clean_$program"; done
  for name in "${names[@]}"; do
    patch=$(compgen -G "$PWD/tests/sim/mutants/*/$name.patch")
    patch -s -p1 -d "$tree" <"$patch" || die "$patch does not apply"
    verdict=$(mutant_verdict "$tree" "$(mutant_program "$name")" "$seeds")
    patch -s -R -p1 -d "$tree" <"$patch"
    mutant_touch "$tree" "$patch"
    case "$verdict" in
      seed\ *) say "$name: $verdict" ;;
      passed) failed+=("$name") && say "$name: NOT FOUND in seeds 1..$seeds" ;;
      *) failed+=("$name") && say "$name: NOT FOUND BY A RULE: $verdict" ;;
    esac
  done
  say "$((${#names[@]} - ${#failed[@]})) of ${#names[@]} found"
  [ ${#failed[@]} = 0 ] || die "not found: ${failed[*]}"
}

# The simulation that is to find a bug, by its name: PROGRAM, or PROGRAM:PREFIX of its tests.
mutant_program() {
  case "$1" in
    raft_*) echo raft_sim_test ;;
    history_*) echo history_sim_test ;;
    shard_*) echo shard_sim_test ;;
    stripe_*) echo chunk_sim_test:StripeSimTest.KeepsItsPromises ;;
    claim_*) echo chunk_sim_test:ClaimSimTest ;;
    migrated_*) echo chunk_sim_test:ChunkSimTest.KeepsItsPromisesWhileShardsMigrate ;;
    *) echo chunk_sim_test:ChunkSimTest.KeepsItsPromises ;;
  esac
}

# The tree as git sees it, with the changes that are not committed. Files that are as they were keep
# their times, so that only what changed is built anew; what an interrupted run left patched is not.
mutant_tree() {
  local tree="$1" file
  mkdir -p "$tree/build"
  git ls-files -z --cached --others --exclude-standard | while IFS= read -r -d '' file; do
    if [ -f "$file" ] && ! cmp -s "$file" "$tree/$file"; then
      mkdir -p "$tree/$(dirname "$file")"
      cp "$file" "$tree/$file"
    fi
  done
  ln -sfn "$BALLAST_TOP/build/deps" "$tree/build/deps"
}

# The files that a patch changes are newer than their objects.
mutant_touch() {
  local tree="$1" file
  sed -n 's|^+++ b/||p' "$2" | while read -r file; do
    touch "$tree/$file"
  done
}

# mutant_build TREE PROGRAM...
mutant_build() { (cd "$1" && ./dev build release "${@:2}") >build/mutants/build.log 2>&1; }

# mutant_run EXECUTABLE FILTER SEEDS: one line, which is "passed", "seed N at TIME: RULE: ...", or what else happened.
mutant_run() {
  local status=0
  BALLAST_SIM_SEEDS="$3" timeout 3600 "$1" --gtest_filter="$2" --gtest_fail_fast \
    >build/mutants/run.log 2>build/mutants/run.err || status=$?
  if [ "$status" = 0 ]; then
    echo passed
  elif ! sed -n 's/.*Which is: "\(seed [0-9]* at .*\)"$/\1/p' build/mutants/run.log |
    head -n 1 | cut -c1-150 | grep .; then
    { grep -h 'CHECK' build/mutants/run.err || echo "it ended with status $status"; } |
      head -n 1 | cut -c1-150
  fi
}

# mutant_verdict TREE PROGRAM[:PREFIX] SEEDS: as mutant_run. The range grows, so that each variant of the simulation
# runs its first seeds before another has run all.
mutant_verdict() {
  local tree="$1" program="${2%:*}" seeds="$3" last verdict seed clean
  local filter='*KeepsItsPromises*:*UnderFaults*:*ExecutedOnce*:*MigrateWithTheirShard*'
  [[ "$2" != *:* ]] || filter="${2#*:}*"
  mutant_build "$tree" "$program" || {
    echo "it does not build, see build/mutants/build.log"
    return
  }
  for ((last = 10; ; last *= 10)); do
    verdict=$(mutant_run "$tree/build/release/tests/$program" "$filter" "1..$((last < seeds ? last : seeds))")
    [[ "$verdict" != seed\ * && "$last" -lt "$seeds" ]] || break
  done
  if [[ "$verdict" = seed\ * ]]; then
    read -r _ seed _ <<<"$verdict"
    clean=$(mutant_run "build/mutants/clean_$program" "$filter" "$seed")
    [ "$clean" = passed ] || verdict="without the bug, seed $seed fails too: $clean"
  fi
  echo "$verdict"
}
