# Pure: what converts the state of earlier releases (common/types/migrations.h).
ballast_library(master_migrations
  SOURCES
    replicated_steps.cc reserved_values.cc unlabelled_stripes.cc
  DEPS master_maintenance)
# An old log replays into these queues, so the replicated state depends on them.
ballast_library(master_event_queues SOURCES event_queues.cc DEPS common_types)
