# SPDX-License-Identifier: Apache-2.0
# Prometheus alert rules. They expect one job per cluster, whose name starts with "ballast".
groups:
  - name: ballast-data
    rules:
      - alert: BallastDataUnavailable
        expr: sum by (job, group) (ballast_master_unavailable_chunks) > 0
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "{{ $value }} chunks or fragments cannot be read"
          action: Bring back the failed servers or disks; do not remove or wipe them. 'ballast fsck' lists the objects.

      - alert: BallastRedundancyReduced
        expr: sum by (job, group) (ballast_master_degraded_chunks) > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} chunks have less redundancy than wanted"
          action: Take nothing else offline. 'ballast status' shows what is missing and how long the repair will take.

      - alert: BallastCheckFails
        expr: min by (job) (ballast_health_check_ok) == 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: The store survives less than it is set to, or its redundancy is unknown
          action: Run 'ballast status', which names each problem and what to do.

      - alert: BallastNoRedundancyLeft
        expr: >
          (min by (job) (ballast_health_survivable_losses{kind="machine"}) == 0
          and max by (job) (ballast_health_findings{code="machine_down"}) > 0)
          or (min by (job) (ballast_health_survivable_losses{kind="disk"}) == 0
          and max by (job) (ballast_health_findings{code=~"disk_failed|machine_down"}) > 0)
        for: 10m
        labels: {severity: critical}
        annotations:
          summary: A machine or disk is down, and one more failure would stop the store or lose data
          action: Take nothing else offline. Bring it back or replace it; 'ballast status' names it.

      - alert: BallastRepairStuck
        expr: >
          sum by (job, group) (ballast_master_degraded_chunks) > 0
          unless sum by (job, group) (increase(ballast_master_copies_total{purpose="repair"}[15m])) > 0
        for: 15m
        labels: {severity: critical}
        annotations:
          summary: "{{ $value }} chunks need repair, and none is being repaired"
          action: Run 'ballast status' for the reason. Usually a disk or machine must be added, or space freed.

      - alert: BallastScrubBehind
        expr: ballast_scrub_oldest_age_seconds > ballast_scrub_period_seconds
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.disk }} has chunks that were not verified for {{ $value | humanizeDuration }}"
          action: Check whether the disk is slow or overloaded, or allow more time with 'ballast settings --scrub-days'.

  - name: ballast-disks
    rules:
      - alert: BallastDiskNearlyFull
        expr: ballast_disk_available_bytes / ballast_disk_capacity_bytes < 0.1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.disk }} has {{ $value | humanizePercentage }} of its space left"
          action: Add a disk or delete objects. If others have room, run 'ballast rebalance run'.

      - alert: BallastClassFilling
        expr: max by (job, class) (ballast_master_class_used_ratio) > 0.85
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "The disks of the class {{ $labels.class }} are {{ $value | humanizePercentage }} full"
          action: Add disks with its label, which 'ballast class list' shows.

      - alert: BallastMetadataDiskNearlyFull
        expr: min by (job, instance) (ballast_raft_disk_available_bytes) < 2^30
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "The metadata's disk has {{ $value | humanize1024 }}B left"
          action: Free space on that file system. Writes are refused when it is full.

      - alert: BallastQuotaNearlyFull
        expr: max by (job, bucket) (ballast_bucket_used_bytes / ballast_bucket_quota_bytes) > 0.9
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "The bucket {{ $labels.bucket }} uses {{ $value | humanizePercentage }} of its quota"
          action: Delete objects or old versions, or raise the quota with 'ballast bucket quota'.

      - alert: BallastDiskFailed
        expr: >
          count by (job, instance, disk) (
            ballast_node_disk_up == 0 or ballast_disk_health{state=~"degraded|failed"} == 1)
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.disk }} is failing or missing"
          action: Run 'ballast status' for the reason, then mount or replace the disk.

      - alert: BallastDiskErrors
        expr: sum by (job, instance, disk) (increase(ballast_disk_errors_total[1h])) > 0
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.disk }} had I/O or checksum errors in the last hour"
          action: Damaged chunks are repaired automatically. Check SMART and the kernel log; replace the disk if it recurs.

  - name: ballast-service
    rules:
      - alert: BallastNoLeader
        # If no voter is scraped, the learners and spares decide.
        expr: >
          (max by (job, component, group) (ballast_raft_has_leader and ballast_raft_is_voter == 1)
          or max by (job, component, group) (ballast_raft_has_leader)) == 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.component }} group {{ $labels.group }} has no leader"
          action: Start or reconnect a majority of its members. If they are lost for good, see Lost machines in the manual.

      - alert: BallastProcessDown
        expr: count by (job, instance) (up{job=~"ballast.*"} == 0 or ballast_collector_success == 0)
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} is down or stuck"
          action: Check the machine and the log of the process, then restart it.

      - alert: BallastServerDead
        expr: max by (job) (ballast_master_servers{state="dead"}) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} chunk servers are dead"
          action: Restart them. 'ballast status' names each disk or machine, and the command that removes a lost one.

      - alert: BallastCertificateExpiring
        expr: ballast_certificate_expiry_timestamp_seconds - time() < 14 * 86400
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "The {{ $labels.certificate }} certificate expires in {{ $value | humanizeDuration }}"
          action: >-
            For s3, replace the files of --tls-certificate and --tls-key. A node certificate renews itself, so check
            that the process reaches the shard controller.

      - alert: BallastKeyServiceUnavailable
        expr: ballast_job_failing{name="key_service"} == 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} cannot use Vault"
          action: Run `ballast status` for the cause. Objects under its keys are unavailable once the cached keys expire.

      - alert: BallastDirectoryUnavailable
        expr: ballast_job_failing{name="ldap_sync"} == 1
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} cannot use the LDAP directory"
          action: Run `ballast status` for the cause. Its users cannot log in, and removed users keep their rights.

      - alert: BallastExpiryDelayed
        expr: max by (job) (ballast_health_findings{code="expiry_delayed"}) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: Objects, locks or uploads expire late, because downtime was not counted
          action: Run `ballast clock`. If the time is correct, run `ballast clock --confirm`.

      - alert: BallastJobFailing
        expr: ballast_job_failing{name!~"key_service|ldap_sync"} == 1
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: The background job {{ $labels.name }} of {{ $labels.instance }} keeps failing or hangs
          action: Run `ballast status` for the error, and read the log of that process.

      - alert: BallastEventBacklog
        expr: max by (job) (ballast_master_event_queue_used_ratio) >= 0.25
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: The backlog of a webhook or broker is approaching its limit
          action: Run `ballast webhook list`. Repair the receiver, or replace or remove the webhook.

      - alert: BallastWebhookFailing
        expr: sum by (job) (ballast_master_event_failing_keys) > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: A webhook or broker keeps failing
          action: Run `ballast webhook list` for the error, and repair the receiver.

      - alert: BallastEventsDropped
        expr: time() - max by (job) (ballast_master_event_dropped_timestamp_seconds > 0) < 3600
        labels: {severity: critical}
        annotations:
          summary: Notifications were dropped
          action: Run `ballast webhook list`. Repair the receiver, and resynchronize it from a listing.

      - alert: BallastEventQueueFull
        expr: sum by (job) (ballast_master_full_event_queues) > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: Writes are refused, because a broker or webhook does not accept its notifications
          action: Run `ballast webhook list`. Repair the receiver, or replace or remove the webhook.

      # Every endpoint exports the same figures, so the newest of them counts.
      - alert: BallastReplicationBehind
        expr: time() - max by (job, bucket, destination, remote_bucket) (ballast_replication_complete_timestamp_seconds) > 900
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "The copy of {{ $labels.bucket }} at {{ $labels.destination }} is {{ $value | humanizeDuration }} behind"
          action: Run 'ballast replicate status', which names the error of the destination and the failing keys.

      - alert: BallastReplicationIncomplete
        expr: min by (job, bucket, destination, remote_bucket) (ballast_replication_first_copy) == 1
        for: 24h
        labels: {severity: warning}
        annotations:
          summary: "The first copy of {{ $labels.bucket }} to {{ $labels.destination }} is not complete after a day"
          action: Run 'ballast replicate status', and check that the number of pending keys falls.

      - alert: BallastCopyDiffers
        expr: >
          max by (job, bucket, destination, remote_bucket)
          (ballast_replication_check_differing_keys + ballast_replication_check_repairs) > 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "The copy of {{ $labels.bucket }} at {{ $labels.destination }} has lost or damaged objects"
          action: Run 'ballast replicate status', which says what was repaired and what was not.

      - alert: BallastCopyCheckFailing
        expr: max by (job, destination) (ballast_replication_check_failures) >= 3
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "A copy at {{ $labels.destination }} cannot be checked"
          action: Run 'ballast replicate status', which names the error.

      - alert: BallastS3Errors
        expr: >
          sum by (job) (rate(ballast_s3_requests_total{operation!="Health", code=~"5..", code!="501"}[5m]))
          / sum by (job) (rate(ballast_s3_requests_total{operation!="Health"}[5m])) > 0.05
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "{{ $value | humanizePercentage }} of S3 requests fail with a server error"
          action: Run 'ballast status', and read the log of the S3 endpoint.
