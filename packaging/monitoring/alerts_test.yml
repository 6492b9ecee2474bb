# SPDX-License-Identifier: Apache-2.0
# promtool test rules alerts_test.yml
# Each test has series that must not alert beside those that must.
rule_files: [alerts.yml]
evaluation_interval: 1m

tests:
  - name: unreadable chunks
    interval: 1m
    input_series:
      - series: 'ballast_master_unavailable_chunks{job="ballast", instance="a", group="1"}'
        values: 0x4 3x10
      - series: 'ballast_master_unavailable_chunks{job="ballast", instance="b", group="2"}'
        values: 0x15
    alert_rule_test:
      - {alertname: BallastDataUnavailable, eval_time: 6m, exp_alerts: []}
      - alertname: BallastDataUnavailable
        eval_time: 8m
        exp_alerts:
          - exp_labels: {severity: critical, job: ballast, group: "1"}
            exp_annotations:
              summary: 3 chunks or fragments cannot be read
              action: >-
                Bring back the failed servers or disks; do not remove or wipe them. 'ballast fsck' lists the objects.

  - name: reduced redundancy outlasts a change of leader, and ends with the repair
    interval: 1m
    input_series:
      - series: 'ballast_master_degraded_chunks{job="ballast", instance="a", group="1", copies="1"}'
        values: 2x5 stale
      - series: 'ballast_master_degraded_chunks{job="ballast", instance="b", group="1", copies="1"}'
        values: _x6 2x9 0x5
      - series: 'ballast_master_degraded_chunks{job="ballast", instance="b", group="1", copies="2"}'
        values: _x6 5x9 0x5
      - series: 'ballast_master_degraded_chunks{job="ballast", instance="c", group="2", copies="1"}'
        values: 9x5 0x15
    alert_rule_test:
      - {alertname: BallastRedundancyReduced, eval_time: 9m, exp_alerts: []}
      - alertname: BallastRedundancyReduced
        eval_time: 11m
        exp_alerts:
          - exp_labels: {severity: warning, job: ballast, group: "1"}
            exp_annotations:
              summary: 7 chunks have less redundancy than wanted
              action: >-
                Take nothing else offline. 'ballast status' shows what is missing and how long the repair will take.
      - {alertname: BallastRedundancyReduced, eval_time: 18m, exp_alerts: []}

  - name: repair is stuck only without repair copies
    interval: 1m
    input_series:
      - series: 'ballast_master_degraded_chunks{job="ballast", instance="a", group="1", copies="1"}'
        values: 40x60
      - series: 'ballast_master_copies_total{job="ballast", instance="a", group="1", purpose="repair"}'
        values: 0+5x10 50x50
      - series: 'ballast_master_copies_total{job="ballast", instance="a", group="1", purpose="rebalance"}'
        values: 0+5x60
      - series: 'ballast_master_degraded_chunks{job="ballast", instance="b", group="2", copies="1"}'
        values: 900-1x60
      - series: 'ballast_master_copies_total{job="ballast", instance="b", group="2", purpose="repair"}'
        values: 0+1x60
      - series: 'ballast_master_degraded_chunks{job="ballast", instance="c", group="3", copies="1"}'
        values: 0x60
      - series: 'ballast_master_copies_total{job="ballast", instance="c", group="3", purpose="repair"}'
        values: 0x60
    alert_rule_test:
      - {alertname: BallastRepairStuck, eval_time: 30m, exp_alerts: []}
      - alertname: BallastRepairStuck
        eval_time: 45m
        exp_alerts:
          - exp_labels: {severity: critical, job: ballast, group: "1"}
            exp_annotations:
              summary: 40 chunks need repair, and none is being repaired
              action: >-
                Run 'ballast status' for the reason. Usually a disk or machine must be added, or space freed.

  - name: scrubbing is compared with its period
    interval: 1m
    input_series:
      - series: 'ballast_scrub_oldest_age_seconds{job="ballast", instance="a", disk="/d1"}'
        values: 90000x70
      - series: 'ballast_scrub_period_seconds{job="ballast", instance="a", disk="/d1"}'
        values: 86400x70
      - series: 'ballast_scrub_oldest_age_seconds{job="ballast", instance="a", disk="/d2"}'
        values: 90000x70
      - series: 'ballast_scrub_period_seconds{job="ballast", instance="a", disk="/d2"}'
        values: 172800x70
    alert_rule_test:
      - {alertname: BallastScrubBehind, eval_time: 50m, exp_alerts: []}
      - alertname: BallastScrubBehind
        eval_time: 65m
        exp_alerts:
          - exp_labels: {severity: warning, job: ballast, instance: a, disk: /d1}
            exp_annotations:
              summary: /d1 has chunks that were not verified for 1d 1h 0m 0s
              action: >-
                Check whether the disk is slow or overloaded, or allow more time with 'ballast settings --scrub-days'.

  - name: nearly full disks
    interval: 1m
    input_series:
      - series: 'ballast_disk_available_bytes{job="ballast", instance="a", disk="/d1"}'
        values: 110x4 50x15
      - series: 'ballast_disk_capacity_bytes{job="ballast", instance="a", disk="/d1"}'
        values: 1000x20
      - series: 'ballast_disk_available_bytes{job="ballast", instance="a", disk="/d2"}'
        values: 110x20
      - series: 'ballast_disk_capacity_bytes{job="ballast", instance="a", disk="/d2"}'
        values: 1000x20
      - series: 'ballast_raft_disk_available_bytes{job="ballast", instance="a", component="master", group="1"}'
        values: 536870912x20
      - series: 'ballast_raft_disk_available_bytes{job="ballast", instance="b", component="master", group="1"}'
        values: 2147483648x20
    alert_rule_test:
      - {alertname: BallastDiskNearlyFull, eval_time: 12m, exp_alerts: []}
      - alertname: BallastDiskNearlyFull
        eval_time: 16m
        exp_alerts:
          - exp_labels: {severity: warning, job: ballast, instance: a, disk: /d1}
            exp_annotations:
              summary: /d1 has 5% of its space left
              action: >-
                Add a disk or delete objects. If others have room, run 'ballast rebalance
                run'.
      - alertname: BallastMetadataDiskNearlyFull
        eval_time: 11m
        exp_alerts:
          - exp_labels: {severity: warning, job: ballast, instance: a}
            exp_annotations:
              summary: The metadata's disk has 512MiB left
              action: >-
                Free space on that file system. Writes are refused when it is full.

  - name: a failed disk alerts once, whoever reports it
    interval: 1m
    input_series:
      - series: 'ballast_node_disk_up{job="ballast", instance="a", disk="/d1"}'
        values: 0x10
      - series: 'ballast_disk_health{job="ballast", instance="a", disk="/d1", state="failed"}'
        values: 1x10
      - series: 'ballast_disk_health{job="ballast", instance="a", disk="/d2", state="degraded"}'
        values: 0x4 1x5
      - series: 'ballast_node_disk_up{job="ballast", instance="a", disk="/d3"}'
        values: 1x10
      - series: 'ballast_disk_health{job="ballast", instance="a", disk="/d3", state="loading"}'
        values: 1x10
      - series: 'ballast_disk_health{job="ballast", instance="a", disk="/d3", state="failed"}'
        values: 0x10
    alert_rule_test:
      - {alertname: BallastDiskFailed, eval_time: 1m, exp_alerts: []}
      - alertname: BallastDiskFailed
        eval_time: 9m
        exp_alerts:
          - exp_labels: {severity: warning, job: ballast, instance: a, disk: /d1}
            exp_annotations:
              summary: /d1 is failing or missing
              action: >-
                Run 'ballast status' for the reason, then mount or replace the disk.
          - exp_labels: {severity: warning, job: ballast, instance: a, disk: /d2}
            exp_annotations:
              summary: /d2 is failing or missing
              action: >-
                Run 'ballast status' for the reason, then mount or replace the disk.

  - name: disk errors alert for an hour
    interval: 1m
    input_series:
      - series: 'ballast_disk_errors_total{job="ballast", instance="a", disk="/d1", kind="checksum"}'
        values: 0x4 1x70
      - series: 'ballast_disk_errors_total{job="ballast", instance="a", disk="/d2", kind="write"}'
        values: 7x75
    alert_rule_test:
      - alertname: BallastDiskErrors
        eval_time: 6m
        exp_alerts:
          - exp_labels: {severity: warning, job: ballast, instance: a, disk: /d1}
            exp_annotations:
              summary: /d1 had I/O or checksum errors in the last hour
              action: >-
                Damaged chunks are repaired automatically. Check SMART and the kernel log; replace the disk if it
                recurs.
      - {alertname: BallastDiskErrors, eval_time: 70m, exp_alerts: []}

  - name: no leader, also if only a learner is left, but not for an election or an isolated member
    interval: 1m
    input_series:
      - series: 'ballast_raft_has_leader{job="ballast", instance="a", component="master", group="1"}'
        values: 1 1 0 1 1 0x5
      - series: 'ballast_raft_is_voter{job="ballast", instance="a", component="master", group="1"}'
        values: 1x10
      - series: 'ballast_raft_has_leader{job="ballast", instance="a", component="shardctl", group="0"}'
        values: 0x10
      - series: 'ballast_raft_is_voter{job="ballast", instance="a", component="shardctl", group="0"}'
        values: 1x10
      - series: 'ballast_raft_has_leader{job="ballast", instance="b", component="shardctl", group="0"}'
        values: 1x10
      - series: 'ballast_raft_is_voter{job="ballast", instance="b", component="shardctl", group="0"}'
        values: 1x10
      - series: 'ballast_raft_has_leader{job="ballast", instance="c", component="master", group="2"}'
        values: 1x4 0x5
      - series: 'ballast_raft_is_voter{job="ballast", instance="c", component="master", group="2"}'
        values: 0x10
    alert_rule_test:
      - {alertname: BallastNoLeader, eval_time: 2m, exp_alerts: []}
      - {alertname: BallastNoLeader, eval_time: 3m, exp_alerts: []}
      - alertname: BallastNoLeader
        eval_time: 7m
        exp_alerts:
          - exp_labels: {severity: critical, job: ballast, component: master, group: "1"}
            exp_annotations:
              summary: master group 1 has no leader
              action: >-
                Start or reconnect a majority of its members. If they are lost for good, see Lost machines in the manual.
          - exp_labels: {severity: critical, job: ballast, component: master, group: "2"}
            exp_annotations:
              summary: master group 2 has no leader
              action: >-
                Start or reconnect a majority of its members. If they are lost for good, see Lost machines in the manual.

  - name: processes that are down or stuck, and dead servers
    interval: 1m
    input_series:
      - series: 'up{job="ballast", instance="a"}'
        values: 0x10
      - series: 'up{job="ballast", instance="b"}'
        values: 1x10
      - series: 'ballast_collector_success{job="ballast", instance="b", collector="master"}'
        values: 0x10
      - series: 'up{job="ballast", instance="c"}'
        values: 1x10
      - series: 'ballast_collector_success{job="ballast", instance="c", collector="master"}'
        values: 1 1 0 1x7
      - series: 'up{job="other", instance="d"}'
        values: 0x10
      - series: 'ballast_master_servers{job="ballast", instance="c", group="1", state="dead"}'
        values: 0 0 2x8
      - series: 'ballast_master_servers{job="ballast", instance="c", group="1", state="alive"}'
        values: 4x10
    alert_rule_test:
      - alertname: BallastProcessDown
        eval_time: 3m
        exp_alerts:
          - exp_labels: {severity: warning, job: ballast, instance: a}
            exp_annotations:
              summary: a is down or stuck
              action: >-
                Check the machine and the log of the process, then restart it.
          - exp_labels: {severity: warning, job: ballast, instance: b}
            exp_annotations:
              summary: b is down or stuck
              action: >-
                Check the machine and the log of the process, then restart it.
      - {alertname: BallastServerDead, eval_time: 6m, exp_alerts: []}
      - alertname: BallastServerDead
        eval_time: 8m
        exp_alerts:
          - exp_labels: {severity: warning, job: ballast}
            exp_annotations:
              summary: 2 chunk servers are dead
              action: >-
                Restart them. 'ballast status' names each disk or machine, and the command that removes a lost one.

  - name: an expiring certificate alerts until it is replaced
    interval: 1m
    input_series:
      - series: 'ballast_certificate_expiry_timestamp_seconds{job="ballast", instance="a", certificate="s3"}'
        values: 865200x25 7776000x5
      - series: 'ballast_certificate_expiry_timestamp_seconds{job="ballast", instance="a", certificate="node"}'
        values: 1296000x30
    alert_rule_test:
      - alertname: BallastCertificateExpiring
        eval_time: 20m
        exp_alerts:
          - exp_labels: {severity: warning, job: ballast, instance: a, certificate: s3}
            exp_annotations:
              summary: The s3 certificate expires in 10d 0h 0m 0s
              action: >-
                For s3, replace the files of --tls-certificate and --tls-key. A node certificate renews itself, so
                check that the process reaches the shard controller.
      - {alertname: BallastCertificateExpiring, eval_time: 28m, exp_alerts: []}

  - name: server errors count, but not client errors, unsupported operations or health checks
    interval: 1m
    input_series:
      - series: 'ballast_s3_requests_total{job="ballast", instance="a", operation="GetObject", code="200"}'
        values: 0+60x40
      - series: 'ballast_s3_requests_total{job="ballast", instance="a", operation="GetObject", code="404"}'
        values: 0+20x40
      - series: 'ballast_s3_requests_total{job="ballast", instance="a", operation="GetBucketWebsite", code="501"}'
        values: 0+10x40
      - series: 'ballast_s3_requests_total{job="ballast", instance="a", operation="Health", code="503"}'
        values: 0+50x40
      - series: 'ballast_s3_requests_total{job="ballast", instance="a", operation="PutObject", code="503"}'
        values: 0x20 10+10x19
    alert_rule_test:
      - {alertname: BallastS3Errors, eval_time: 15m, exp_alerts: []}
      - alertname: BallastS3Errors
        eval_time: 35m
        exp_alerts:
          - exp_labels: {severity: critical, job: ballast}
            exp_annotations:
              summary: 10% of S3 requests fail with a server error
              action: >-
                Run 'ballast status', and read the log of the S3 endpoint.

  - name: an outage of Vault
    interval: 1m
    input_series:
      - series: 'ballast_job_failing{job="ballast", instance="a", name="key_service"}'
        values: 0 1x18 0
    alert_rule_test:
      - alertname: BallastKeyServiceUnavailable
        eval_time: 4m
        exp_alerts:
          - exp_labels: {severity: critical, job: ballast, instance: a, name: key_service}
            exp_annotations:
              summary: a cannot use Vault
              action: Run `ballast status` for the cause. Objects under its keys are unavailable once the cached keys expire.
      - {alertname: BallastJobFailing, eval_time: 18m, exp_alerts: []}
      - {alertname: BallastKeyServiceUnavailable, eval_time: 20m, exp_alerts: []}

  - name: an outage of the LDAP directory
    interval: 1m
    input_series:
      - series: 'ballast_job_failing{job="ballast", instance="a", name="ldap_sync"}'
        values: 0 1x18 0
    alert_rule_test:
      - alertname: BallastDirectoryUnavailable
        eval_time: 4m
        exp_alerts:
          - exp_labels: {severity: warning, job: ballast, instance: a, name: ldap_sync}
            exp_annotations:
              summary: a cannot use the LDAP directory
              action: Run `ballast status` for the cause. Its users cannot log in, and removed users keep their rights.
      - {alertname: BallastJobFailing, eval_time: 18m, exp_alerts: []}
      - {alertname: BallastDirectoryUnavailable, eval_time: 20m, exp_alerts: []}

  - name: delayed expiry, until the clock is confirmed
    interval: 1m
    input_series:
      - series: 'ballast_health_findings{job="ballast", instance="a", code="expiry_delayed"}'
        values: 1x10 stale
    alert_rule_test:
      - {alertname: BallastExpiryDelayed, eval_time: 2m, exp_alerts: []}
      - alertname: BallastExpiryDelayed
        eval_time: 8m
        exp_alerts:
          - exp_labels: {severity: warning, job: ballast}
            exp_annotations:
              summary: Objects, locks or uploads expire late, because downtime was not counted
              action: Run `ballast clock`. If the time is correct, run `ballast clock --confirm`.
      - {alertname: BallastExpiryDelayed, eval_time: 12m, exp_alerts: []}

  - name: a failing job, until it recovers
    interval: 1m
    input_series:
      - series: 'ballast_job_failing{job="ballast", instance="a", name="lifecycle"}'
        values: 0 1x18 0
    alert_rule_test:
      - {alertname: BallastJobFailing, eval_time: 14m, exp_alerts: []}
      - alertname: BallastJobFailing
        eval_time: 18m
        exp_alerts:
          - exp_labels: {severity: warning, job: ballast, instance: a, name: lifecycle}
            exp_annotations:
              summary: The background job lifecycle of a keeps failing or hangs
              action: Run `ballast status` for the error, and read the log of that process.
      - {alertname: BallastJobFailing, eval_time: 20m, exp_alerts: []}

  - name: a webhook's backlog is approaching its limit
    interval: 1m
    input_series:
      - series: 'ballast_master_event_queue_used_ratio{job="ballast", instance="a", group="1"}'
        values: 0.1 0.3x10 0
    alert_rule_test:
      - {alertname: BallastEventBacklog, eval_time: 2m, exp_alerts: []}
      - alertname: BallastEventBacklog
        eval_time: 10m
        exp_alerts:
          - exp_labels: {severity: warning, job: ballast}
            exp_annotations:
              summary: The backlog of a webhook or broker is approaching its limit
              action: Run `ballast webhook list`. Repair the receiver, or replace or remove the webhook.
      - {alertname: BallastEventBacklog, eval_time: 12m, exp_alerts: []}

  - name: a webhook keeps failing
    interval: 1m
    input_series:
      - series: 'ballast_master_event_failing_keys{job="ballast", instance="a", group="1"}'
        values: 0 1x20 0
    alert_rule_test:
      - {alertname: BallastWebhookFailing, eval_time: 10m, exp_alerts: []}
      - alertname: BallastWebhookFailing
        eval_time: 20m
        exp_alerts:
          - exp_labels: {severity: warning, job: ballast}
            exp_annotations:
              summary: A webhook or broker keeps failing
              action: Run `ballast webhook list` for the error, and repair the receiver.
      - {alertname: BallastWebhookFailing, eval_time: 22m, exp_alerts: []}

  - name: notifications were dropped
    interval: 1m
    input_series:
      - series: 'ballast_master_event_dropped_timestamp_seconds{job="ballast", instance="a", group="1"}'
        values: 0 0 120x70
    alert_rule_test:
      - {alertname: BallastEventsDropped, eval_time: 1m, exp_alerts: []}
      - alertname: BallastEventsDropped
        eval_time: 5m
        exp_alerts:
          - exp_labels: {severity: critical, job: ballast}
            exp_annotations:
              summary: Notifications were dropped
              action: Run `ballast webhook list`. Repair the receiver, and resynchronize it from a listing.
      - {alertname: BallastEventsDropped, eval_time: 65m, exp_alerts: []}

  - name: a full event queue, until it drains
    interval: 1m
    input_series:
      - series: 'ballast_master_full_event_queues{job="ballast", instance="a", group="1"}'
        values: 0 0 2 2 2 0
    alert_rule_test:
      - {alertname: BallastEventQueueFull, eval_time: 2m, exp_alerts: []}
      - alertname: BallastEventQueueFull
        eval_time: 4m
        exp_alerts:
          - exp_labels: {severity: critical, job: ballast}
            exp_annotations:
              summary: Writes are refused, because a broker or webhook does not accept its notifications
              action: Run `ballast webhook list`. Repair the receiver, or replace or remove the webhook.
      - {alertname: BallastEventQueueFull, eval_time: 5m, exp_alerts: []}

  - name: a copy that falls behind, while one endpoint has old figures throughout
    interval: 1m
    input_series:
      - series: 'ballast_replication_complete_timestamp_seconds{job="ballast", instance="a", bucket="photos", destination="offsite", remote_bucket="copy"}'
        values: 0+60x20 1200x19 2460
      - series: 'ballast_replication_complete_timestamp_seconds{job="ballast", instance="b", bucket="photos", destination="offsite", remote_bucket="copy"}'
        values: 0x41
    alert_rule_test:
      - {alertname: BallastReplicationBehind, eval_time: 35m, exp_alerts: []}
      - alertname: BallastReplicationBehind
        eval_time: 40m
        exp_alerts:
          - exp_labels: {severity: warning, job: ballast, bucket: photos, destination: offsite, remote_bucket: copy}
            exp_annotations:
              summary: The copy of photos at offsite is 20m 0s behind
              action: Run 'ballast replicate status', which names the error of the destination and the failing keys.
      - {alertname: BallastReplicationBehind, eval_time: 41m, exp_alerts: []}

  - name: a copy that is repaired, and later cannot be checked
    interval: 1m
    input_series:
      - series: 'ballast_replication_check_differing_keys{job="ballast", instance="a", bucket="photos", destination="offsite", remote_bucket="copy"}'
        values: 0x9
      - series: 'ballast_replication_check_repairs{job="ballast", instance="a", bucket="photos", destination="offsite", remote_bucket="copy"}'
        values: 0 2x3 0x4
      - series: 'ballast_replication_check_failures{job="ballast", instance="a", bucket="photos", destination="offsite", remote_bucket="copy"}'
        values: 0x4 1 2 3x2
    alert_rule_test:
      - alertname: BallastCopyDiffers
        eval_time: 3m
        exp_alerts:
          - exp_labels: {severity: warning, job: ballast, bucket: photos, destination: offsite, remote_bucket: copy}
            exp_annotations:
              summary: The copy of photos at offsite has lost or damaged objects
              action: Run 'ballast replicate status', which says what was repaired and what was not.
      - {alertname: BallastCopyDiffers, eval_time: 6m, exp_alerts: []}
      - {alertname: BallastCopyCheckFailing, eval_time: 6m, exp_alerts: []}
      - alertname: BallastCopyCheckFailing
        eval_time: 9m
        exp_alerts:
          - exp_labels: {severity: warning, job: ballast, destination: offsite}
            exp_annotations:
              summary: A copy at offsite cannot be checked
              action: Run 'ballast replicate status', which names the error.

  - name: a class that fills
    interval: 1m
    input_series:
      - series: 'ballast_master_class_used_ratio{job="ballast", instance="a", group="1", class="STANDARD"}'
        values: 0.8x4 0.9x14
      - series: 'ballast_master_class_used_ratio{job="ballast", instance="a", group="1", class="GLACIER"}'
        values: 0.5x19
    alert_rule_test:
      - {alertname: BallastClassFilling, eval_time: 12m, exp_alerts: []}
      - alertname: BallastClassFilling
        eval_time: 16m
        exp_alerts:
          - exp_labels: {severity: warning, job: ballast, class: STANDARD}
            exp_annotations:
              summary: The disks of the class STANDARD are 90% full
              action: Add disks with its label, which 'ballast class list' shows.

  - name: a first copy that does not end
    interval: 4m
    input_series:
      - series: 'ballast_replication_first_copy{job="ballast", instance="a", bucket="photos", destination="offsite", remote_bucket="copy"}'
        values: 1x380
    alert_rule_test:
      - {alertname: BallastReplicationIncomplete, eval_time: 23h, exp_alerts: []}
      - alertname: BallastReplicationIncomplete
        eval_time: 25h
        exp_alerts:
          - exp_labels: {severity: warning, job: ballast, bucket: photos, destination: offsite, remote_bucket: copy}
            exp_annotations:
              summary: The first copy of photos to offsite is not complete after a day
              action: Run 'ballast replicate status', and check that the number of pending keys falls.

  - name: a failure is critical if it leaves no redundancy
    interval: 1m
    input_series:
      - series: 'ballast_health_survivable_losses{job="ballast-three", instance="a", kind="machine"}'
        values: 1 0x20
      - series: 'ballast_health_findings{job="ballast-three", instance="a", code="machine_down"}'
        values: 0 1x20
      - series: 'ballast_health_survivable_losses{job="ballast-five", instance="a", kind="machine"}'
        values: 2 1x20
      - series: 'ballast_health_findings{job="ballast-five", instance="a", code="machine_down"}'
        values: 0 1x20
      - series: 'ballast_health_survivable_losses{job="ballast-one-disk", instance="a", kind="disk"}'
        values: 0x21
      - series: 'ballast_health_findings{job="ballast-one-disk", instance="a", code="disk_failed"}'
        values: 0x21
    alert_rule_test:
      - {alertname: BallastNoRedundancyLeft, eval_time: 8m, exp_alerts: []}
      - alertname: BallastNoRedundancyLeft
        eval_time: 16m
        exp_alerts:
          - exp_labels: {severity: critical, job: ballast-three}
            exp_annotations:
              summary: A machine or disk is down, and one more failure would stop the store or lose data
              action: Take nothing else offline. Bring it back or replace it; 'ballast status' names it.

  - name: a quota that is nearly full is reported once for all machines
    interval: 1m
    input_series:
      - series: 'ballast_bucket_used_bytes{job="ballast", instance="a", bucket="photos"}'
        values: 90x5 95x20
      - series: 'ballast_bucket_quota_bytes{job="ballast", instance="a", bucket="photos"}'
        values: 100x26
      - series: 'ballast_bucket_used_bytes{job="ballast", instance="b", bucket="photos"}'
        values: 90x5 95x20
      - series: 'ballast_bucket_quota_bytes{job="ballast", instance="b", bucket="photos"}'
        values: 100x26
      - series: 'ballast_bucket_used_bytes{job="ballast", instance="a", bucket="unlimited"}'
        values: 1000x26
    alert_rule_test:
      - {alertname: BallastQuotaNearlyFull, eval_time: 12m, exp_alerts: []}
      - alertname: BallastQuotaNearlyFull
        eval_time: 18m
        exp_alerts:
          - exp_labels: {severity: warning, job: ballast, bucket: photos}
            exp_annotations:
              summary: The bucket photos uses 95% of its quota
              action: Delete objects or old versions, or raise the quota with 'ballast bucket quota'.

  - name: a check that keeps failing
    interval: 1m
    input_series:
      - series: 'ballast_health_check_ok{job="ballast", instance="a"}'
        values: 1 0x20
    alert_rule_test:
      - {alertname: BallastCheckFails, eval_time: 10m, exp_alerts: []}
      - alertname: BallastCheckFails
        eval_time: 18m
        exp_alerts:
          - exp_labels: {severity: warning, job: ballast}
            exp_annotations:
              summary: The store survives less than it is set to, or its redundancy is unknown
              action: Run 'ballast status', which names each problem and what to do.
