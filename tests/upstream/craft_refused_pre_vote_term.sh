#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# C-Raft 0.22.1 (cowsql), pre-vote switched on.
#
# A voter that refuses a pre-vote because the candidate's term is too low does not say its own term: it
# gives back the one it was asked for. The candidate's side is written to adopt a higher term from such an
# answer, and never sees one. So when, of the voters that can reach each other, one has the longest log and
# another the highest term, each refuses the other for ever, and a living majority has no leader.
#
# Seen: "own term 7, asked for term 4: granted 0, answered term 4". Expected of Raft: the answer says 7.
# Whoever drives this core can put the voter's own term into refused pre-votes before they are sent.
#
# Asks one voter, fails if the answer has changed.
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

int main(void) {
  struct raft* voter = calloc(1, sizeof *voter);
  must(raft_init(voter, NULL, NULL, 2, "2"));
  voter->tracer = NULL;
  raft_set_pre_vote(voter, true);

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

  struct raft_event event = {0};
  struct raft_update update = {0};
  event.time = 1000;
  event.type = RAFT_START;
  event.start.term = 7;
  event.start.start_index = 1;
  event.start.entries = entry;
  event.start.n_entries = 1;
  must(raft_step(voter, &event, &update));

  struct raft_message ask = {0};
  ask.type = RAFT_REQUEST_VOTE;
  ask.server_id = 1;
  ask.server_address = "1";
  ask.request_vote.version = 2;
  ask.request_vote.term = 4; /* the candidate is in term 3 */
  ask.request_vote.candidate_id = 1;
  ask.request_vote.last_log_index = 5;
  ask.request_vote.last_log_term = 3;
  ask.request_vote.pre_vote = true;
  memset(&event, 0, sizeof event);
  memset(&update, 0, sizeof update);
  event.time = 1001;
  event.type = RAFT_RECEIVE;
  event.receive.message = &ask;
  must(raft_step(voter, &event, &update));
  if (update.messages.n != 1) {
    return 1;
  }
  const struct raft_request_vote_result* answer = &update.messages.batch[0].request_vote_result;
  printf("own term %llu, asked for term 4: granted %d, answered term %llu\n",
         raft_current_term(voter), answer->vote_granted, answer->term);
  return 0;
}
C
gcc -std=gnu11 -Wall -I"$raft/raft-0.22.1/include" ask.c "$raft/libcraft_assert.a" -o ask
seen=$(./ask)
echo "libraft-dev 0.22.1: $seen"
[ "$seen" = "own term 7, asked for term 4: granted 0, answered term 4" ]
