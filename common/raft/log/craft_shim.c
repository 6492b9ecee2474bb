/* SPDX-License-Identifier: Apache-2.0 */
#include "common/raft/log/craft_shim.h"

#include "common/raft/log/craft_shim_internal.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* The library's flag macros lack parentheses. */
#define FLAG_TERM (RAFT_UPDATE_CURRENT_TERM)
#define FLAG_VOTE (RAFT_UPDATE_VOTED_FOR)
#define FLAG_ENTRIES (RAFT_UPDATE_ENTRIES)
#define FLAG_SNAPSHOT (RAFT_UPDATE_SNAPSHOT)
#define FLAG_MESSAGES (RAFT_UPDATE_MESSAGES)
#define FLAG_STATE (RAFT_UPDATE_STATE)
#define FLAG_COMMIT (RAFT_UPDATE_COMMIT_INDEX)

/* Copied into messages; the capacity threshold is 0, so it decides nothing. */
#define CAPACITY 0xffff

/* The core is told that its members are those of entry 1, so that it never rolls them back (F6). */
#define CONFIGURATION_INDEX 1

static char kToken; /* stands for every payload that the core must not free */

static void add_server(struct raft_configuration* to, uint64_t id, bool voter) {
  char name[32];
  ballast_craft_name(id, name);
  if (raft_configuration_add(to, id, name, voter ? RAFT_VOTER : RAFT_STANDBY) != 0) {
    abort(); /* out of memory: the core's own state would be partial too */
  }
}

/* A copy of the current members. */
static void make_configuration(const ballast_craft* craft, struct raft_configuration* out) {
  raft_configuration_init(out);
  for (unsigned i = 0; i < craft->configuration.n; ++i) {
    const struct raft_server* server = &craft->configuration.servers[i];
    add_server(out, server->id, server->role == RAFT_VOTER);
  }
}

static void keep_members(ballast_craft* craft, const ballast_craft_member* members, size_t count) {
  raft_configuration_close(&craft->configuration);
  raft_configuration_init(&craft->configuration);
  for (size_t i = 0; i < count; ++i) {
    add_server(&craft->configuration, members[i].id, members[i].voter);
  }
}

static struct raft_buffer encode_members(const ballast_craft* craft) {
  struct raft_buffer encoded;
  if (raft_configuration_encode(&craft->configuration, &encoded) != 0) {
    abort();
  }
  return encoded;
}

/* NULL if this node is not among the core's members. */
static struct raft_server* own_server(struct raft* r) {
  for (unsigned i = 0; i < r->configuration.n; ++i) {
    if (r->configuration.servers[i].id == r->id) {
      return &r->configuration.servers[i];
    }
  }
  return NULL;
}

static unsigned voter_count(const struct raft* r) {
  unsigned count = 0;
  for (unsigned i = 0; i < r->configuration.n; ++i) {
    count += r->configuration.servers[i].role == RAFT_VOTER ? 1 : 0;
  }
  return count;
}

ballast_craft* ballast_craft_create(const ballast_craft_config* config) {
  if (config->voter_count == 0 || config->voter_count > BALLAST_CRAFT_VOTERS_MAX ||
      config->election_timeout_ms == 0 || config->heartbeat_timeout_ms == 0 ||
      config->install_timeout_ms == 0 || config->inflight_entries_max == 0) {
    return NULL;
  }
  bool member = false;
  for (size_t i = 0; i < config->voter_count; ++i) {
    if (config->voters[i] == 0) {
      return NULL;
    }
    for (size_t j = 0; j < i; ++j) {
      if (config->voters[j] == config->voters[i]) {
        return NULL;
      }
    }
    member = member || config->voters[i] == config->id;
  }
  if (!member) {
    return NULL;
  }

  ballast_craft* craft = calloc(1, sizeof *craft);
  if (craft == NULL) {
    abort();
  }
  craft->config = *config;
  raft_configuration_init(&craft->configuration);
  for (size_t i = 0; i < config->voter_count; ++i) {
    add_server(&craft->configuration, config->voters[i], true);
  }
  /* raft_init does not clear the struct. */
  craft->raft = calloc(1, sizeof *craft->raft);
  char name[32];
  ballast_craft_name(config->id, name);
  if (craft->raft == NULL ||
      raft_configuration_encode(&craft->configuration, &craft->payload) != 0 ||
      raft_init(craft->raft, NULL, NULL, config->id, name) != 0) {
    abort();
  }
  /* The default tracer formats every step into buffers shared by all instances. */
  craft->raft->tracer = NULL;
  raft_seed(craft->raft, config->seed);
  raft_set_election_timeout(craft->raft, config->election_timeout_ms); /* draws: after the seed */
  raft_set_heartbeat_timeout(craft->raft, config->heartbeat_timeout_ms);
  raft_set_install_snapshot_timeout(craft->raft, config->install_timeout_ms);
  raft_set_max_inflight_entries(craft->raft, config->inflight_entries_max);
  raft_set_pre_vote(craft->raft, true);
  return craft;
}

void ballast_craft_destroy(ballast_craft* craft) {
  if (craft == NULL) {
    return;
  }
  raft_close(craft->raft, NULL); /* synchronous without I/O */
  free(craft->raft);
  raft_configuration_close(&craft->configuration);
  raft_free(craft->payload.base);
  free(craft->entries);
  free(craft->messages);
  free(craft);
}

const void* ballast_craft_bootstrap_payload(const ballast_craft* craft, size_t* bytes) {
  *bytes = craft->payload.len;
  return craft->payload.base;
}

void ballast_craft_set_members(ballast_craft* craft, const ballast_craft_member* members,
                               size_t count) {
  struct raft* r = craft->raft;
  if (r->state != RAFT_FOLLOWER) {
    abort(); /* candidates and leaders have arrays that are indexed like the members */
  }
  keep_members(craft, members, count);
  raft_configuration_close(&r->configuration);
  make_configuration(craft, &r->configuration);
}

/* Describes the core as it is now, and `update` of its last step if there was one. */
static void describe(ballast_craft* craft, const struct raft_update* update,
                     ballast_craft_update* out) {
  struct raft* r = craft->raft;
  memset(out, 0, sizeof *out);
  switch (raft_state(r)) {
    case RAFT_LEADER:
      out->state = BALLAST_CRAFT_LEADER;
      break;
    case RAFT_CANDIDATE:
      out->state = BALLAST_CRAFT_CANDIDATE;
      break;
    default:
      out->state = BALLAST_CRAFT_FOLLOWER;
      break;
  }
  out->term = raft_current_term(r);
  out->vote = raft_voted_for(r);
  out->commit = raft_commit_index(r);
  out->last = raft_last_index(r);
  out->timeout_ms = raft_timeout(r);
  raft_id leader = 0;
  const char* name = NULL;
  raft_leader(r, &leader, &name);
  out->leader = leader;
  if (update == NULL) {
    return;
  }
  if ((update->flags & (FLAG_TERM)) != 0 || (update->flags & (FLAG_VOTE)) != 0) {
    out->flags |= BALLAST_CRAFT_UPDATE_HARD;
  }
  if ((update->flags & (FLAG_STATE)) != 0) {
    out->flags |= BALLAST_CRAFT_UPDATE_STATE;
  }
  if ((update->flags & (FLAG_COMMIT)) != 0) {
    out->flags |= BALLAST_CRAFT_UPDATE_COMMIT;
  }
  if ((update->flags & (FLAG_ENTRIES)) != 0) {
    out->flags |= BALLAST_CRAFT_UPDATE_ENTRIES;
    out->entries.first = update->entries.index;
    out->entries.count = update->entries.n;
    if (update->entries.batch == &r->barrier) {
      out->entries.source = BALLAST_CRAFT_SOURCE_BARRIER;
      raft_free(r->barrier.batch); /* ours to free; the caller knows what it held */
      r->barrier.batch = NULL;
      r->barrier.buf.base = NULL;
    } else {
      out->entries.source = BALLAST_CRAFT_SOURCE_SUBMITTED; /* receive corrects it */
    }
  }
  if ((update->flags & (FLAG_SNAPSHOT)) != 0) {
    out->flags |= BALLAST_CRAFT_UPDATE_SNAPSHOT;
    out->snapshot.index = update->snapshot.metadata.index;
    out->snapshot.term = update->snapshot.metadata.term;
  }
  if ((update->flags & (FLAG_MESSAGES)) != 0) {
    if (craft->messages_capacity < update->messages.n) {
      free(craft->messages);
      craft->messages = calloc(update->messages.n, sizeof *craft->messages);
      if (craft->messages == NULL) {
        abort();
      }
      craft->messages_capacity = update->messages.n;
    }
    for (unsigned i = 0; i < update->messages.n; ++i) {
      ballast_craft_message* message = &craft->messages[i];
      ballast_craft_copy_message(&update->messages.batch[i], message);
      /* F5: the core always gives the asked term back, so a candidate never learns a higher one. */
      if (message->type == BALLAST_CRAFT_VOTE_RESULT && message->flag_b && !message->flag_a &&
          message->term < out->term) {
        message->term = out->term;
      }
    }
    out->messages = craft->messages;
    out->message_count = update->messages.n;
  }
}

static int result_of(int rv) {
  switch (rv) {
    case 0:
      return BALLAST_CRAFT_OK;
    case RAFT_NOMEM:
      abort(); /* the core's state is partial */
    case RAFT_NOTLEADER:
    case RAFT_NOTFOUND:
    case RAFT_BADID:
      return BALLAST_CRAFT_NOT_LEADER;
    case RAFT_SHUTDOWN:
      return BALLAST_CRAFT_CONFLICT;
    default:
      return BALLAST_CRAFT_FAILED;
  }
}

/* Steps the core; on failure the update says only what the core is now. */
static int step(ballast_craft* craft, uint64_t now_ms, struct raft_event* event,
                struct raft_update* update, ballast_craft_update* out) {
  memset(update, 0, sizeof *update);
  event->time = now_ms;
  event->capacity = CAPACITY;
  const int rv = raft_step(craft->raft, event, update);
  describe(craft, rv == 0 ? update : NULL, out);
  return result_of(rv);
}

int ballast_craft_start(ballast_craft* craft, uint64_t now_ms, uint64_t term, uint64_t vote,
                        uint64_t snapshot_index, uint64_t snapshot_term, uint64_t start_index,
                        const ballast_craft_meta* metas, size_t count,
                        ballast_craft_update* update) {
  struct raft_entry* entries = NULL; /* raft_malloc: the core frees them if it fails */
  if (count > 0) {
    entries = raft_calloc(count, sizeof *entries);
    if (entries == NULL) {
      abort();
    }
    for (size_t i = 0; i < count; ++i) {
      ballast_craft_fill_entry(&entries[i], metas[i], NULL);
    }
    void* batch = raft_malloc(1);
    if (batch == NULL) {
      abort();
    }
    for (size_t i = 0; i < count; ++i) {
      entries[i].batch = batch;
    }
  }
  const struct raft_buffer members = encode_members(craft);
  if (count > 0 && snapshot_index == 0) {
    entries[0].type = RAFT_CHANGE;
    entries[0].buf = members;
  }
  struct raft_snapshot_metadata metadata;
  memset(&metadata, 0, sizeof metadata);
  struct raft_event event;
  memset(&event, 0, sizeof event);
  event.type = RAFT_START;
  event.start.term = term;
  event.start.voted_for = vote;
  if (snapshot_index > 0) {
    metadata.index = snapshot_index;
    metadata.term = snapshot_term;
    metadata.configuration_index = CONFIGURATION_INDEX;
    make_configuration(craft, &metadata.configuration); /* moves into the core */
    event.start.metadata = &metadata;
  }
  event.start.start_index = start_index;
  event.start.entries = entries;
  event.start.n_entries = (unsigned)count;
  struct raft_update raw;
  const int rv = step(craft, now_ms, &event, &raw, update);
  raft_free(members.base);
  craft->raft->configuration_committed_index = CONFIGURATION_INDEX; /* also of an empty log */
  if (rv == BALLAST_CRAFT_OK && count > 0) {
    raft_free(entries[0].batch);
    raft_free(entries);
  }
  return rv;
}

/* The longer messages take, the more often two candidates cross and split the vote. The one with the
 * higher id gives up its round of pre-votes; if it is too late for that, the other retries early. */
static void break_tie(ballast_craft* craft, const ballast_craft_message* request,
                      ballast_craft_update* update) {
  struct raft* r = craft->raft;
  if (request->type != BALLAST_CRAFT_VOTE || r->state != RAFT_CANDIDATE) {
    return;
  }
  if (r->candidate_state.in_pre_vote) {
    const bool granted = update->message_count == 1 && update->messages[0].flag_a;
    craft->yields = craft->yields || (granted && request->peer < r->id);
  } else if (!request->flag_b && request->term == update->term && request->peer > r->id) {
    r->candidate_state.randomized_election_timeout = r->election_timeout / 2;
    update->timeout_ms = raft_timeout(r);
  }
}

int ballast_craft_receive(ballast_craft* craft, uint64_t now_ms,
                          const ballast_craft_message* message, const ballast_craft_meta* metas,
                          ballast_craft_update* update) {
  const bool grants_pre_vote =
      message->type == BALLAST_CRAFT_VOTE_RESULT && message->flag_a && message->flag_b;
  if (!ballast_craft_is_possible(craft, message, metas) || (grants_pre_vote && craft->yields) ||
      ballast_craft_is_dropped(craft, message)) {
    describe(craft, NULL, update);
    return BALLAST_CRAFT_OK;
  }
  ballast_craft_message m = *message;
  const uint64_t cut = ballast_craft_cut_below_snapshot(craft, &m);
  if (cut > 0) {  // a message without entries has no metas
    metas += cut;
  }

  char name[32];
  ballast_craft_name(m.peer, name);
  void* batch = NULL;
  if (m.type == BALLAST_CRAFT_APPEND && m.entry_count > 0) {
    batch = raft_malloc(1);
    if (batch == NULL) {
      abort();
    }
  }
  struct raft_message raw_message;
  memset(&raw_message, 0, sizeof raw_message);
  raw_message.server_address = name;
  ballast_craft_fill_message(craft, &m, metas, batch, &raw_message);
  const bool asks = m.type == BALLAST_CRAFT_APPEND || m.type == BALLAST_CRAFT_INSTALL;
  const bool stale = asks && m.term < raft_current_term(craft->raft);

  struct raft_event event;
  memset(&event, 0, sizeof event);
  event.type = RAFT_RECEIVE;
  event.receive.message = &raw_message;
  struct raft_server* self = own_server(craft->raft);
  const bool votes_as_learner = /* F7 */
      m.type == BALLAST_CRAFT_VOTE && self != NULL && self->role != RAFT_VOTER;
  if (votes_as_learner) {
    self->role = RAFT_VOTER;
  }
  struct raft_update raw;
  const int rv = step(craft, now_ms, &event, &raw, update);
  if (votes_as_learner) {
    self->role = RAFT_STANDBY;
  }
  if ((update->flags & BALLAST_CRAFT_UPDATE_ENTRIES) != 0 &&
      update->entries.source != BALLAST_CRAFT_SOURCE_BARRIER) {
    update->entries.source = BALLAST_CRAFT_SOURCE_RECEIVED;
    raft_free(batch); /* in every other case the core has freed it */
  }
  break_tie(craft, &m, update);
  if (stale) {
    /* F2: the core leaves the acknowledged index of such an answer uninitialised. */
    for (size_t i = 0; i < update->message_count; ++i) {
      if (craft->messages[i].type == BALLAST_CRAFT_APPEND_RESULT) {
        craft->messages[i].log_index = 0;
      }
    }
  }
  return rv;
}

int ballast_craft_submit(ballast_craft* craft, uint64_t now_ms, uint32_t count,
                         ballast_craft_update* update) {
  if (count == 0) {
    describe(craft, NULL, update);
    return BALLAST_CRAFT_OK;
  }
  struct raft_entry* entries = ballast_craft_scratch(craft, count);
  const ballast_craft_meta meta = {raft_current_term(craft->raft), BALLAST_CRAFT_COMMAND};
  for (uint32_t i = 0; i < count; ++i) {
    ballast_craft_fill_entry(&entries[i], meta, &kToken);
  }
  struct raft_event event;
  memset(&event, 0, sizeof event);
  event.type = RAFT_SUBMIT;
  event.submit.entries = entries;
  event.submit.n = count;
  struct raft_update raw;
  return step(craft, now_ms, &event, &raw, update);
}

int ballast_craft_submit_members(ballast_craft* craft, uint64_t now_ms,
                                 const ballast_craft_member* members, size_t count,
                                 ballast_craft_update* update) {
  struct raft* r = craft->raft;
  if (r->state != RAFT_LEADER || raft_transferee(r) != 0) {
    describe(craft, NULL, update);
    return BALLAST_CRAFT_NOT_LEADER;
  }
  keep_members(craft, members, count);
  struct raft_entry entry;
  memset(&entry, 0, sizeof entry);
  entry.term = raft_current_term(r);
  entry.type = RAFT_CHANGE;
  entry.buf = encode_members(craft);
  entry.batch = &kToken;
  struct raft_event event;
  memset(&event, 0, sizeof event);
  event.type = RAFT_SUBMIT;
  event.submit.entries = &entry;
  event.submit.n = 1;
  struct raft_update raw;
  const int rv = step(craft, now_ms, &event, &raw, update);
  raft_free(entry.buf.base);
  r->configuration_uncommitted_index = 0; /* F6 */
  return rv;
}

int ballast_craft_persisted(ballast_craft* craft, uint64_t now_ms, uint64_t index,
                            ballast_craft_update* update) {
  struct raft_event event;
  memset(&event, 0, sizeof event);
  event.type = RAFT_PERSISTED_ENTRIES;
  event.persisted_entries.index = index;
  struct raft_update raw;
  return step(craft, now_ms, &event, &raw, update);
}

int ballast_craft_snapshot_installed(ballast_craft* craft, uint64_t now_ms, uint64_t index,
                                     uint64_t term, ballast_craft_update* update) {
  struct raft_event event;
  memset(&event, 0, sizeof event);
  event.type = RAFT_PERSISTED_SNAPSHOT;
  event.persisted_snapshot.metadata.index = index;
  event.persisted_snapshot.metadata.term = term;
  event.persisted_snapshot.metadata.configuration_index = CONFIGURATION_INDEX;
  make_configuration(craft, &event.persisted_snapshot.metadata.configuration);
  event.persisted_snapshot.last = true;
  struct raft_update raw;
  return step(craft, now_ms, &event, &raw, update);
}

int ballast_craft_snapshot_taken(ballast_craft* craft, uint64_t now_ms, uint64_t index,
                                 uint64_t term, uint32_t trailing, ballast_craft_update* update) {
  struct raft_event event;
  memset(&event, 0, sizeof event);
  event.type = RAFT_SNAPSHOT;
  event.snapshot.metadata.index = index;
  event.snapshot.metadata.term = term;
  event.snapshot.metadata.configuration_index = CONFIGURATION_INDEX;
  make_configuration(craft, &event.snapshot.metadata.configuration);
  event.snapshot.trailing = trailing;
  struct raft_update raw;
  return step(craft, now_ms, &event, &raw, update);
}

int ballast_craft_timeout(ballast_craft* craft, uint64_t now_ms, ballast_craft_update* update) {
  struct raft_event event;
  memset(&event, 0, sizeof event);
  event.type = RAFT_TIMEOUT;
  struct raft* r = craft->raft;
  craft->yields = false;
  const bool expired = r->state == RAFT_FOLLOWER && now_ms >= raft_timeout(r);
  const struct raft_server* self = own_server(r);
  const bool is_voter = self != NULL && self->role == RAFT_VOTER;
  if (expired && !is_voter) { /* F7 */
    raft_free(r->follower_state.current_leader.address);
    r->follower_state.current_leader.address = NULL;
    r->follower_state.current_leader.id = 0;
  }
  /* F9: a candidate that has lost needs a new pre-vote, or it would raise the term forever. */
  if (r->state == RAFT_CANDIDATE && now_ms >= raft_timeout(r) && voter_count(r) > 1) {
    r->candidate_state.in_pre_vote = true;
    r->candidate_state.disrupt_leader = false;
  }
  const bool elects_itself = /* F8 */
      expired && is_voter && voter_count(r) == 1 && r->last_stored == raft_last_index(r);
  if (elects_itself) {
    r->current_term += 1;
    r->voted_for = r->id;
  }
  struct raft_update raw;
  const int rv = step(craft, now_ms, &event, &raw, update);
  if (elects_itself) {
    update->flags |= BALLAST_CRAFT_UPDATE_HARD;
  }
  return rv;
}

/* raft_set_election_timeout would draw again, and the shortest of many draws would end the wait. */
uint64_t ballast_craft_set_election_timeout(ballast_craft* craft, uint32_t timeout_ms) {
  struct raft* r = craft->raft;
  if (r->state == RAFT_FOLLOWER) {
    /* The random part does not grow: it would only delay a failover. */
    unsigned* drawn = &r->follower_state.randomized_election_timeout;
    *drawn = timeout_ms + (*drawn - r->election_timeout) % (craft->config.election_timeout_ms + 1);
  } else if (r->state == RAFT_CANDIDATE) {
    unsigned* drawn = &r->candidate_state.randomized_election_timeout;
    const uint64_t scaled = (uint64_t)*drawn * timeout_ms + r->election_timeout / 2;
    *drawn = (unsigned)(scaled / r->election_timeout);
  }
  r->election_timeout = timeout_ms;
  return raft_timeout(r);
}

int ballast_craft_transfer(ballast_craft* craft, uint64_t now_ms, uint64_t to,
                           ballast_craft_update* update) {
  struct raft_event event;
  memset(&event, 0, sizeof event);
  event.type = RAFT_TRANSFER;
  event.transfer.server_id = to;
  struct raft_update raw;
  return step(craft, now_ms, &event, &raw, update);
}
