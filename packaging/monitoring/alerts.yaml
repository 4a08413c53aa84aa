# Prometheus alerting rules. Each cluster's scrape job must have "lockstep" in its name.
groups:
  - name: lockstep
    rules:
      - alert: LockstepMemberDown
        expr: up{job=~".*lockstep.*"} == 0
        for: 3m
        labels: { severity: warning }
        annotations:
          summary: '{{ $labels.instance }} is unreachable.'

      # The excluded reasons raise LockstepNoLeader, LockstepLearnerStuck and LockstepSlowCatchUp.
      # Gateways report cluster version 0.
      - alert: LockstepMemberUnhealthy
        expr: lockstep_unhealthy{reason!~"no_leader|no_data|catching_up"} == 1 and on (job, instance) lockstep_cluster_version > 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: '{{ $labels.instance }} is unhealthy ({{ $labels.reason }}). Run "lockstep status --cluster" for details.'

      - alert: LockstepSlowCatchUp
        expr: lockstep_unhealthy{reason="catching_up"} == 1 and on (job, instance) lockstep_cluster_version > 0
        for: 1h
        labels: { severity: warning }
        annotations:
          summary: '{{ $labels.instance }} has been catching up for an hour, and may never finish.'

      # Members that are down cannot report that they have no leader.
      - alert: LockstepMajorityDown
        expr: >-
          sum by (job) (up{job=~".*lockstep.*", job!~".*lockstep.gateways?|.*lockstep[^/]*.exporter.*"})
          <= count by (job) (up{job=~".*lockstep.*"}) / 2
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: 'Half or more of the members of {{ $labels.job }} are unreachable.'

      - alert: LockstepNoLeader
        expr: etcd_server_has_leader{job=~".*lockstep.*"} == 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: '{{ $labels.instance }} has no leader. The cluster has lost quorum, or this member is partitioned from it.'

      # Also detects split brain when the two sides cannot reach each other. Gateways report cluster version 0.
      - alert: LockstepTwoLeaders
        expr: sum by (job) (etcd_server_is_leader and on (job, instance) lockstep_cluster_version > 0) > 1
        for: 2m
        labels: { severity: critical }
        annotations:
          summary: 'Split brain: {{ $labels.job }} has {{ $value }} leaders, so its members have formed separate clusters.'

      - alert: LockstepSecondStore
        expr: lockstep_other_store_members > 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: 'Split brain: {{ $labels.instance }} has detected a second cluster. Run "lockstep status" for details.'

      - alert: LockstepLearnerStuck
        expr: max by (job) (lockstep_pending_voters) > 0
        for: 30m
        labels: { severity: warning }
        annotations:
          summary: 'A new member of {{ $labels.job }} is still not a voter. Run "lockstep member list" to identify it.'

      - alert: LockstepLeaderChanges
        # increase() extrapolates, so a rolling restart's three changes come to slightly more than 3.
        expr: increase(etcd_server_leader_changes_seen_total{job=~".*lockstep.*"}[15m]) >= 4
        labels: { severity: warning }
        annotations:
          summary: 'The leader is changing frequently. Check for a slow network, disk or CPU.'

      - alert: LockstepAlarm
        expr: lockstep_alarms > 0
        labels: { severity: critical }
        annotations:
          summary: 'The {{ $labels.alarm }} alarm is active.'

      - alert: LockstepDiskLoss
        expr: increase(lockstep_disk_losses_total[1d]) > 0
        labels: { severity: warning }
        annotations:
          summary: 'A member has lost writes that were synced to its disk. Run "lockstep status" to identify it.'

      - alert: LockstepDiskSpace
        # Enough space for two snapshots plus the log.
        expr: lockstep_disk_free_bytes < 2 * etcd_mvcc_db_total_size_in_use_in_bytes + 128 * 1024 * 1024
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: '{{ $labels.instance }} has only {{ $value | humanize1024 }}B of free disk space.'

      - alert: LockstepQuota
        # A gateway has no quota.
        expr: etcd_mvcc_db_total_size_in_bytes{job=~".*lockstep.*"} / (etcd_server_quota_backend_bytes > 0) > 0.8
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: '{{ $labels.instance }} is using {{ $value | humanizePercentage }} of its quota. Run "lockstep usage" to see what fills it.'

      # A full quota takes about half of the heap. Garbage doesn't count, because Node frees it when it needs the space.
      - alert: LockstepHeap
        expr: lockstep_heap_live_bytes / lockstep_heap_limit_bytes > 0.8
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: '{{ $labels.instance }} is using {{ $value | humanizePercentage }} of its heap, and will crash if it runs out.'

      - alert: LockstepSlowDisk
        expr: histogram_quantile(0.99, rate(etcd_disk_wal_fsync_duration_seconds_bucket{job=~".*lockstep.*"}[5m])) > 0.1
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: 'Disk writes on {{ $labels.instance }} are slow: p99 latency is {{ $value | humanizeDuration }}.'

      - alert: LockstepOverloaded
        expr: histogram_quantile(0.99, rate(lockstep_event_loop_delay_seconds_bucket[5m])) > 0.1
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: 'The CPU on {{ $labels.instance }} is overloaded.'

      # Fires 30 days before expiry, or in the last quarter of a short-lived certificate's lifetime.
      - alert: LockstepCertificate
        expr: >-
          lockstep_certificate_expiration_timestamp_seconds - time() < 30 * 86400
          unless lockstep_certificate_expiration_timestamp_seconds - time() >
          (lockstep_certificate_expiration_timestamp_seconds - lockstep_certificate_start_timestamp_seconds) / 4
        labels: { severity: warning }
        annotations:
          summary: 'A certificate on {{ $labels.instance }} expires in {{ $value | humanizeDuration }}.'

      - alert: LockstepPeerPortExposed
        expr: lockstep_peer_port_exposed == 1
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: 'Anyone who can reach the peer port of {{ $labels.instance }} can bypass authentication.'

      # Applies to clusters that are at least two days old (gateways report cluster version 0). A member forgets its last
      # backup time when it restarts, so the rule takes the maximum over two days.
      - alert: LockstepBackup
        expr: >-
          max by (job) (max_over_time(lockstep_cluster_version[1d] offset 2d)) > 0
          unless max by (job) (max_over_time(lockstep_last_backup_timestamp_seconds[2d])) > time() - 2 * 86400
        labels: { severity: warning }
        annotations:
          summary: '{{ $labels.job }} has not been backed up in two days.'

      - alert: LockstepOpenFiles
        expr: process_open_fds{job=~".*lockstep.*"} / process_max_fds > 0.8
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: '{{ $labels.instance }} is close to its file descriptor limit.'

      - alert: LockstepLogLinesLost
        expr: increase(lockstep_log_lines_lost_total[15m]) > 0
        labels: { severity: warning }
        annotations:
          summary: '{{ $labels.instance }} is dropping log lines because it cannot write to standard output.'

  # These rules use the metrics of "lockstep exporter". Its scrape job must have "lockstep" and then
  # "exporter" in its name, so that LockstepMemberDown covers it and LockstepMajorityDown doesn't.
  # The delays outlast a rolling deploy. Each rule keeps the target's labels, so that clusters and
  # exporters don't affect each other.
  #
  # The last lines of each expression keep an alert firing while its exporter is down or has not read
  # the store yet, which is when lockstep_locks is missing. Unlike keep_firing_for, this covers an
  # outage of any length, and doesn't delay a real resolution.
  - name: lockstep-jobs
    rules:
      # Failing for more than five of the last eight minutes. With "for", each occasional success
      # would restart the delay. Once it fires, it stays while the job fails, even if the range has gaps.
      - alert: LockstepJobFailed
        expr: >-
          count_over_time((max without (kind) (lockstep_job_problem{kind=~"failed|interrupted|overlapped"}))[8m:15s]) > 20
          or max without (alertname, alertstate, severity) (ALERTS{alertname="LockstepJobFailed", alertstate="firing"})
          and on (job, instance, name) lockstep_job_problem{kind=~"failed|interrupted|overlapped"}
          or max without (alertname, alertstate, severity) (ALERTS{alertname="LockstepJobFailed", alertstate="firing"})
          and on (job, instance) up unless on (job, instance) lockstep_locks
        labels: { severity: warning }
        annotations:
          summary: 'Job {{ $labels.name }} has failed. Run "lockstep jobs --check" for details.'

      - alert: LockstepJobLate
        expr: >-
          max without (kind) (lockstep_job_problem{kind!~"failed|interrupted|overlapped|hung"}) > 0
          or max without (alertname, alertstate, severity) (ALERTS{alertname="LockstepJobLate", alertstate="firing"})
          and on (job, instance) up unless on (job, instance) lockstep_locks
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: 'Job {{ $labels.name }} is not running on schedule. Run "lockstep jobs --check" for details.'

      # An election without candidates has no keys. The exporter remembers it for a day, and the
      # second half of this rule does the same if the exporter has restarted since. That half applies
      # only once the exporter has read the store, which is when it starts to report lockstep_locks.
      - alert: LockstepElectionLeaderless
        expr: >-
          lockstep_election_has_leader == 0
          or (max_over_time(lockstep_election_candidates[1d]) > 0 unless lockstep_election_candidates)
          and ignoring (name) lockstep_locks
          or max without (alertname, alertstate, severity) (ALERTS{alertname="LockstepElectionLeaderless", alertstate="firing"})
          and on (job, instance) up unless on (job, instance) lockstep_locks
        for: 5m
        labels: { severity: critical }
        annotations:
          summary: 'Election {{ $labels.name }} has no leader. Start its replicas, or silence this alert for a day if you retired it.'

      - alert: LockstepLeadersFailing
        expr: >-
          lockstep_election_failing_seconds > 300
          or max without (alertname, alertstate, severity) (ALERTS{alertname="LockstepLeadersFailing", alertstate="firing"})
          and on (job, instance) up unless on (job, instance) lockstep_locks
        labels: { severity: warning }
        annotations:
          summary: 'The leaders of {{ $labels.name }} keep failing. Check the logs of its replicas.'

      # The range bridges the pauses of waiters that time out and retry.
      - alert: LockstepLockStuck
        expr: >-
          max_over_time(lockstep_lock_stuck_seconds[2m]) > 0
          or max without (alertname, alertstate, severity) (ALERTS{alertname="LockstepLockStuck", alertstate="firing"})
          and on (job, instance) up unless on (job, instance) lockstep_locks
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: 'Clients are waiting for the lock {{ $labels.name }}, which is not changing hands. Run "lockstep inspect lock" to find its holder.'

      # The series appears after a minute, and not while the process is within a maxMs.
      - alert: LockstepHolderBlocked
        expr: >-
          lockstep_holder_blocked_seconds
          or max_over_time(lockstep_holder_blocked_seconds[1d])
          and ignoring (alertname, alertstate, severity) ALERTS{alertname="LockstepHolderBlocked", alertstate="firing"}
          and on (job, instance) up unless on (job, instance) lockstep_locks
        labels: { severity: warning }
        annotations:
          summary: '{{ $labels.holder }} holds {{ $labels.name }}, and its event loop has been blocked for {{ $value | humanizeDuration }}. End that process, or set maxMs if the block is expected.'

      - alert: LockstepExporterFailing
        expr: >-
          lockstep_exporter_up == 0 or lockstep_exporter_unreadable > 0
          or max without (alertname, alertstate, severity) (ALERTS{alertname="LockstepExporterFailing", alertstate="firing"})
          and on (job, instance) up unless on (job, instance) lockstep_locks
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: '{{ $labels.instance }} cannot check all jobs, elections and locks. Its log says why.'

  # These rules use the metrics exported by "lockstep reboot serve". An incident is counted only
  # under its root cause, so it raises one alert, which clears when nobody has to act.
  - name: lockstep-reboots
    rules:
      - alert: LockstepRebootsStopped
        expr: >-
          label_replace(lockstep_reboot_incidents{kind="breaker-open"} > 0, "reason", "repeated failures", "", "")
          or label_replace(lockstep_reboot_incidents{kind="quarantined"} > 0, "reason", "reboots that did not help", "", "")
          or label_replace(lockstep_reboot_incidents{kind=~"failed|overdue"} > 0, "reason", "a failed reboot", "", "")
          or label_replace(lockstep_reboot_incidents{kind="version-stopped"} > 0, "reason", "a failed update", "", "")
          or label_replace(lockstep_reboot_incidents{kind="undeclared"} > 0, "reason", "an undeclared group", "", "")
          or label_replace(lockstep_reboot_incidents{kind="needs-token"} > 0, "reason", "a missing FleetLock token", "", "")
          or label_replace(lockstep_reboot_incidents{kind="unreadable"} > 0, "reason", "an invalid record", "", "")
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: 'Hosts are waiting for an operator because of {{ $labels.reason }}. Run "lockstep reboot status".'

      - alert: LockstepRebootsStandStill
        expr: lockstep_reboot_incidents{kind="stands-still"} > 0
        for: 30m
        labels: { severity: warning }
        annotations:
          summary: 'Reboots are stalled{{ with $labels.group }} in group {{ . }}{{ end }}. Run "lockstep reboot patched".'

      - alert: LockstepRebootMessagesLost
        expr: lockstep_reboot_webhooks_failing > 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: 'Reboot notifications are not reaching their webhook. Run "lockstep reboot status".'

      - alert: LockstepRebootNeedUnknown
        expr: sum without (kind) (lockstep_reboot_incidents{kind=~"cannot-tell|outdated|no-balancer"}) > 0
        for: 1h
        labels: { severity: warning }
        annotations:
          summary: 'Hosts{{ with $labels.group }} in group {{ . }}{{ end }} may be unpatched. Run "lockstep reboot patched".'

      - alert: LockstepRebootsOverdue
        expr: >-
          lockstep_reboot_oldest_waiting_seconds > 14 * 86400
          and ignoring (kind) lockstep_reboot_incidents{kind=~"long-wait|gave-back"} > 0
        for: 1h
        labels: { severity: warning }
        annotations:
          summary: 'A host in group {{ $labels.group }} has been waiting {{ $value | humanizeDuration }} to reboot.'

      - alert: LockstepHostsDisconnected
        expr: lockstep_reboot_incidents{kind="absent"} > 0
        for: 1h
        labels: { severity: warning }
        annotations:
          summary: '{{ $value }} hosts in group {{ $labels.group }} have no connected agent.'
