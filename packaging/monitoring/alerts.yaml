# Alert rules for Prometheus. The job of each cluster must have "lockstep" in its name.
groups:
  - name: lockstep
    rules:
      - alert: LockstepMemberDown
        expr: up{job=~".*lockstep.*"} == 0
        for: 3m
        labels: { severity: warning }
        annotations:
          summary: '{{ $labels.instance }} does not answer.'

      # Members that are down cannot report that they have no leader.
      - alert: LockstepMajorityDown
        expr: >-
          sum by (job) (up{job=~".*lockstep.*", job!~".*lockstep.gateways?"})
          <= count by (job) (up{job=~".*lockstep.*"}) / 2
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: 'Half or more of the members of {{ $labels.job }} do not answer.'

      - alert: LockstepNoLeader
        expr: etcd_server_has_leader{job=~".*lockstep.*"} == 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: '{{ $labels.instance }} has no leader: there is no majority, or it is cut off.'

      # Also finds stores that cannot reach each other. A gateway has the cluster version 0.
      - alert: LockstepTwoLeaders
        expr: sum by (job) (etcd_server_is_leader and on (job, instance) lockstep_cluster_version > 0) > 1
        for: 2m
        labels: { severity: critical }
        annotations:
          summary: '{{ $labels.job }} has {{ $value }} leaders: its members form separate stores.'

      - alert: LockstepSecondStore
        expr: lockstep_other_store_members > 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: '{{ $labels.instance }} has found a second store: lockstep status names it.'

      - alert: LockstepLearnerStuck
        expr: max by (job) (lockstep_pending_voters) > 0
        for: 30m
        labels: { severity: warning }
        annotations:
          summary: 'A new member of {{ $labels.job }} does not vote: lockstep member list names it.'

      - alert: LockstepLeaderChanges
        expr: increase(etcd_server_leader_changes_seen_total{job=~".*lockstep.*"}[15m]) > 3
        labels: { severity: warning }
        annotations:
          summary: 'The leader changes often: the network, the disk or the CPU is too slow.'

      - alert: LockstepAlarm
        expr: lockstep_alarms > 0
        labels: { severity: critical }
        annotations:
          summary: 'The alarm {{ $labels.alarm }} is active.'

      - alert: LockstepDiskLoss
        expr: increase(lockstep_disk_losses_total[1d]) > 0
        labels: { severity: warning }
        annotations:
          summary: 'The disk of a member has lost stored writes: lockstep status names it.'

      - alert: LockstepDiskSpace
        # Room for two snapshots of the keys, and for the log.
        expr: lockstep_disk_free_bytes < 2 * etcd_mvcc_db_total_size_in_use_in_bytes + 128 * 1024 * 1024
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: 'The disk of {{ $labels.instance }} has only {{ $value | humanize1024 }}B free.'

      - alert: LockstepQuota
        # A gateway has no quota.
        expr: etcd_mvcc_db_total_size_in_bytes{job=~".*lockstep.*"} / (etcd_server_quota_backend_bytes > 0) > 0.8
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: '{{ $labels.instance }} uses {{ $value | humanizePercentage }} of its quota.'

      - alert: LockstepSlowDisk
        expr: histogram_quantile(0.99, rate(etcd_disk_wal_fsync_duration_seconds_bucket{job=~".*lockstep.*"}[5m])) > 0.1
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: 'Writes to the disk of {{ $labels.instance }} take {{ $value | humanizeDuration }}.'

      - alert: LockstepOverloaded
        expr: histogram_quantile(0.99, rate(lockstep_event_loop_delay_seconds_bucket[5m])) > 0.1
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: 'The CPU of {{ $labels.instance }} is overloaded.'

      # In the last 30 days, or in the last quarter of a shorter validity.
      - alert: LockstepCertificate
        expr: >-
          lockstep_certificate_expiration_timestamp_seconds - time() < 30 * 86400
          unless lockstep_certificate_expiration_timestamp_seconds - time() >
          (lockstep_certificate_expiration_timestamp_seconds - lockstep_certificate_start_timestamp_seconds) / 4
        labels: { severity: warning }
        annotations:
          summary: 'A certificate of {{ $labels.instance }} expires in {{ $value | humanizeDuration }}.'

      # For clusters that exist for two days; a gateway has the cluster version 0. A member forgets its last backup when it
      # restarts, so that only the values of two days together show a recent one.
      - alert: LockstepBackup
        expr: >-
          max by (job) (max_over_time(lockstep_cluster_version[1d] offset 2d)) > 0
          unless max by (job) (max_over_time(lockstep_last_backup_timestamp_seconds[2d])) > time() - 2 * 86400
        labels: { severity: warning }
        annotations:
          summary: 'No backup of {{ $labels.job }} was saved for two days.'

      - alert: LockstepOpenFiles
        expr: process_open_fds{job=~".*lockstep.*"} / process_max_fds > 0.8
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: '{{ $labels.instance }} soon reaches its limit of open files and connections.'

      - alert: LockstepLogLinesLost
        expr: increase(lockstep_log_lines_lost_total[15m]) > 0
        labels: { severity: warning }
        annotations:
          summary: '{{ $labels.instance }} cannot write its log.'

  # From the metrics of "lockstep reboot serve".
  - name: lockstep-reboots
    rules:
      - alert: LockstepRebootsStopped
        expr: >-
          label_replace(lockstep_reboot_breaker_open > 0, "reason", "repeated failures", "", "")
          or label_replace(lockstep_reboot_hosts_quarantined > 0, "reason", "reboots that did not help", "", "")
          or label_replace(lockstep_reboot_hosts{state=~"failed|overdue"} > 0, "reason", "a failed reboot", "", "")
          or label_replace(lockstep_reboot_versions_blocked > 0, "reason", "a stopped version", "", "")
          or label_replace(lockstep_reboot_groups_undeclared > 0, "reason", "an undeclared group", "", "")
          or label_replace(lockstep_reboot_unreadable_records > 0, "reason", "an invalid record", "", "")
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: 'Hosts wait for an operator because of {{ $labels.reason }}. Run "lockstep reboot status".'

      - alert: LockstepRebootsStandStill
        expr: lockstep_reboot_stands_still > 0
        for: 30m
        labels: { severity: warning }
        annotations:
          summary: 'No host of the group {{ $labels.group }} can reboot. Run "lockstep reboot patched".'

      - alert: LockstepRebootMessagesLost
        expr: lockstep_reboot_webhooks_failing > 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: 'The messages about reboots do not reach their webhook. Run "lockstep reboot status".'

      - alert: LockstepRebootNeedUnknown
        expr: lockstep_reboot_hosts_cannot_tell > 0
        for: 1h
        labels: { severity: warning }
        annotations:
          summary: '{{ $value }} hosts of the group {{ $labels.group }} cannot tell whether they need a reboot.'

      - alert: LockstepRebootsOverdue
        expr: lockstep_reboot_oldest_waiting_seconds > 14 * 86400
        for: 1h
        labels: { severity: warning }
        annotations:
          summary: 'A host of the group {{ $labels.group }} has waited {{ $value | humanizeDuration }} for its reboot.'

      - alert: LockstepHostsDisconnected
        expr: lockstep_reboot_hosts_disconnected > 0
        for: 1h
        labels: { severity: warning }
        annotations:
          summary: '{{ $value }} hosts of the group {{ $labels.group }} have no connected agent.'
