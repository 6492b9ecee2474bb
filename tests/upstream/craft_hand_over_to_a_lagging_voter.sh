#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# C-Raft 0.22.1 (cowsql), leadership handed over under load.
#
# A leader that is asked to hand over to a voter that lacks some entries is to wait until it has them all. It
# compares what the voter has acknowledged with that same acknowledgement instead of its own log, so it tells
# the voter to take over at the next one, whatever is still missing. The voter declines, since its log is
# shorter than the message says, and is not told again: for an election timeout the leader takes no entries,
# and then goes on as if nobody had asked.
#
# Seen: "voter 2 has 2 of 4 entries and is told to take over with 4". Whoever drives this core can hold new
# entries back and ask for the hand-over once a voter has acknowledged all.
#
# Drives one leader, fails if it does something else.
set -euo pipefail
top=$(cd "$(dirname "$(readlink -f "$0")")/../.." && pwd)
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
cd "$work"
"$top/dev" build release craft_assert >&2
raft="$top/build/release/raft"

cat >ask.c <<'C'
#include <raft.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

static void must(int rv) {
  if (rv != 0) {
    fprintf(stderr, "the library answered %d\n", rv);
    exit(1);
  }
}

static struct raft* leader;
static struct raft_update update;

static void step(raft_time now, struct raft_event event) {
  event.time = now;
  memset(&update, 0, sizeof update);
  must(raft_step(leader, &event, &update));
}

static void receive(raft_time now, struct raft_message message) {
  message.server_id = 2;
  message.server_address = "2";
  step(now, (struct raft_event){.type = RAFT_RECEIVE, .receive.message = &message});
}

int main(void) {
  leader = calloc(1, sizeof *leader);
  must(raft_init(leader, NULL, NULL, 1, "1"));
  leader->tracer = NULL;

  /* Three voters; the log holds the configuration and no more. */
  struct raft_configuration members;
  raft_configuration_init(&members);
  must(raft_configuration_add(&members, 1, "1", RAFT_VOTER));
  must(raft_configuration_add(&members, 2, "2", RAFT_VOTER));
  must(raft_configuration_add(&members, 3, "3", RAFT_VOTER));
  struct raft_entry* entry = raft_calloc(1, sizeof *entry);
  entry->term = 1;
  entry->type = RAFT_CHANGE;
  must(raft_configuration_encode(&members, &entry->buf));
  entry->batch = entry->buf.base;
  step(1000, (struct raft_event){
                 .type = RAFT_START,
                 .start = {.term = 1, .start_index = 1, .entries = entry, .n_entries = 1}});

  /* It stands, and voter 2 elects it. */
  step(100000, (struct raft_event){.type = RAFT_TIMEOUT});
  receive(100001, (struct raft_message){
                      .type = RAFT_REQUEST_VOTE_RESULT,
                      .request_vote_result = {.version = 2, .term = 2, .vote_granted = true}});
  if (raft_state(leader) != RAFT_LEADER) return 1;

  /* Three entries, all on its own disk; voter 2 is asked to take over, and has acknowledged one. */
  struct raft_entry* more = raft_calloc(3, sizeof *more);
  for (int i = 0; i < 3; ++i) {
    more[i].term = 2;
    more[i].type = RAFT_COMMAND;
    more[i].buf.len = 8;
    more[i].buf.base = raft_calloc(1, 8);
  }
  step(100002, (struct raft_event){.type = RAFT_SUBMIT, .submit = {.entries = more, .n = 3}});
  step(100003, (struct raft_event){.type = RAFT_PERSISTED_ENTRIES, .persisted_entries.index = 4});
  step(100004, (struct raft_event){.type = RAFT_TRANSFER, .transfer.server_id = 2});
  receive(100005, (struct raft_message){
                      .type = RAFT_APPEND_ENTRIES_RESULT,
                      .append_entries_result = {.version = 1, .term = 2, .last_log_index = 2}});
  for (unsigned i = 0; i < update.messages.n; ++i) {
    if (update.messages.batch[i].type == RAFT_TIMEOUT_NOW) {
      printf("voter 2 has 2 of 4 entries and is told to take over with %llu\n",
             update.messages.batch[i].timeout_now.last_log_index);
      return 0;
    }
  }
  printf("voter 2 has 2 of 4 entries and is not told to take over\n");
  return 0;
}
C
gcc -std=gnu11 -Wall -I"$raft/raft-0.22.1/include" ask.c "$raft/libcraft_assert.a" -o ask
seen=$(./ask)
echo "libraft-dev 0.22.1: $seen"
[ "$seen" = "voter 2 has 2 of 4 entries and is told to take over with 4" ]
