# Values for the alert rules, for "promtool test rules".
rule_files: [../../../packaging/monitoring/alerts.yaml]
evaluation_interval: 1m
tests:
  - interval: 1m
    input_series:
      - series: 'up{job="prod-lockstep", instance="a"}'
        values: '0x60'
      - series: 'etcd_server_has_leader{job="prod-lockstep", instance="b"}'
        values: '1x60'
      - series: 'lockstep_alarms{job="prod-lockstep", instance="b", alarm="nospace"}'
        values: '0x20 1x40'
      - series: 'lockstep_peer_port_exposed{job="prod-lockstep", instance="b"}'
        values: '1x20 0x40'
      - series: 'lockstep_disk_free_bytes{job="prod-lockstep", instance="b"}'
        values: '900000000x20 209715200x40'
      - series: 'etcd_mvcc_db_total_size_in_use_in_bytes{job="prod-lockstep", instance="b"}'
        values: '50000000x60'
      - series: 'lockstep_disk_losses_total{job="prod-lockstep", instance="b"}'
        values: '0x20 1x40'
      - series: 'etcd_mvcc_db_total_size_in_bytes{job="prod-lockstep", instance="b"}'
        values: '90x60'
      - series: 'etcd_server_quota_backend_bytes{job="prod-lockstep", instance="b"}'
        values: '100x60'
      - series: 'lockstep_reboot_incidents{job="reboots", instance="c", kind="breaker-open", group="web"}'
        values: '1x60'
      # A gateway, which has no quota.
      - series: 'etcd_mvcc_db_total_size_in_bytes{job="prod-lockstep", instance="g"}'
        values: '90x60'
      - series: 'etcd_server_quota_backend_bytes{job="prod-lockstep", instance="g"}'
        values: '0x60'
    alert_rule_test:
      - eval_time: 2m
        alertname: LockstepMemberDown
      - eval_time: 10m
        alertname: LockstepMemberDown
        exp_alerts:
          - exp_labels: { severity: warning, job: prod-lockstep, instance: a }
            exp_annotations: { summary: a is unreachable. }
      - eval_time: 10m
        alertname: LockstepNoLeader
      - eval_time: 10m
        alertname: LockstepAlarm
      - eval_time: 30m
        alertname: LockstepAlarm
        exp_alerts:
          - exp_labels: { severity: critical, job: prod-lockstep, instance: b, alarm: nospace }
            exp_annotations: { summary: The nospace alarm is active. }
      - eval_time: 10m
        alertname: LockstepPeerPortExposed
        exp_alerts:
          - exp_labels: { severity: warning, job: prod-lockstep, instance: b }
            exp_annotations: { summary: Anyone who can reach the peer port of b can bypass authentication. }
      - eval_time: 30m
        alertname: LockstepPeerPortExposed
      - eval_time: 10m
        alertname: LockstepDiskLoss
      - eval_time: 30m
        alertname: LockstepDiskLoss
        exp_alerts:
          - exp_labels: { severity: warning, job: prod-lockstep, instance: b }
            exp_annotations:
              summary: 'A member has lost writes that were synced to its disk. Run "lockstep status" to identify it.'
      - eval_time: 10m
        alertname: LockstepDiskSpace
      - eval_time: 30m
        alertname: LockstepDiskSpace
        exp_alerts:
          - exp_labels: { severity: warning, job: prod-lockstep, instance: b }
            exp_annotations: { summary: b has only 200MiB of free disk space. }
      - eval_time: 10m
        alertname: LockstepQuota
        exp_alerts:
          - exp_labels: { severity: warning, job: prod-lockstep, instance: b }
            exp_annotations: { summary: b is using 90% of its quota. Run "lockstep usage" to see what fills it. }
      - eval_time: 10m
        alertname: LockstepRebootsStopped
        exp_alerts:
          - exp_labels: { severity: warning, job: reboots, instance: c, kind: breaker-open, group: web, reason: repeated failures }
            exp_annotations:
              summary: Hosts are waiting for an operator because of repeated failures. Run "lockstep reboot status".
  # The heap of a fills up. That of b holds a full quota, much garbage and, briefly, a large response.
  - interval: 1m
    input_series:
      - series: 'lockstep_heap_live_bytes{job="lockstep", instance="a"}'
        values: '50x9 85x10'
      - series: 'lockstep_heap_live_bytes{job="lockstep", instance="b"}'
        values: '65x11 85 65x7'
      - series: 'lockstep_heap_used_bytes{job="lockstep", instance="b"}'
        values: '95x20'
      - series: 'lockstep_heap_limit_bytes{job="lockstep", instance="a"}'
        values: '100x20'
      - series: 'lockstep_heap_limit_bytes{job="lockstep", instance="b"}'
        values: '100x20'
    alert_rule_test:
      - eval_time: 9m
        alertname: LockstepHeap
      - eval_time: 12m
        alertname: LockstepHeap
        exp_alerts:
          - exp_labels: { severity: critical, job: lockstep, instance: a }
            exp_annotations: { summary: 'a is using 85% of its heap, and will crash if it runs out.' }
  # The members stop one after the other.
  - interval: 1m
    input_series:
      - series: 'up{job="lockstep", instance="a"}'
        values: '0x60'
      - series: 'up{job="lockstep", instance="b"}'
        values: '1x20 0x40'
      - series: 'up{job="lockstep", instance="c"}'
        values: '1x40 0x20'
      - series: 'up{job="other-lockstep", instance="d"}'
        values: '1x60'
    alert_rule_test:
      - eval_time: 20m
        alertname: LockstepMajorityDown
      - eval_time: 23m
        alertname: LockstepMajorityDown
        exp_alerts: &majority
          - exp_labels: { severity: critical, job: lockstep }
            exp_annotations: { summary: Half or more of the members of lockstep are unreachable. }
      - eval_time: 50m
        alertname: LockstepMajorityDown
        exp_alerts: *majority
  - interval: 1m
    input_series:
      - series: 'etcd_server_is_leader{job="lockstep", instance="a"}'
        values: '1x60'
      # Two scrapes during an election can both show a leader.
      - series: 'etcd_server_is_leader{job="lockstep", instance="b"}'
        values: '0x9 1 0x9 1x40'
      - series: 'lockstep_cluster_version{job="lockstep", instance="a"}'
        values: '6x60'
      - series: 'lockstep_cluster_version{job="lockstep", instance="b"}'
        values: '6x60'
      - series: 'lockstep_other_store_members{job="lockstep", instance="a"}'
        values: '0x20 1x40'
      - series: 'lockstep_pending_voters{job="lockstep", instance="a"}'
        values: '1x60'
    alert_rule_test:
      - eval_time: 10m
        alertname: LockstepTwoLeaders
      - eval_time: 40m
        alertname: LockstepTwoLeaders
        exp_alerts:
          - exp_labels: { severity: critical, job: lockstep }
            exp_annotations:
              summary: 'Split brain: lockstep has 2 leaders, so its members have formed separate clusters.'
      - eval_time: 10m
        alertname: LockstepSecondStore
      - eval_time: 40m
        alertname: LockstepSecondStore
        exp_alerts:
          - exp_labels: { severity: critical, job: lockstep, instance: a }
            exp_annotations:
              summary: 'Split brain: a has detected a second cluster. Run "lockstep status" for details.'
      - eval_time: 10m
        alertname: LockstepLearnerStuck
      - eval_time: 40m
        alertname: LockstepLearnerStuck
        exp_alerts:
          - exp_labels: { severity: warning, job: lockstep }
            exp_annotations:
              summary: 'A new member of lockstep is still not a voter. Run "lockstep member list" to identify it.'
  # A version stays blocked, but a newer one replaces it after two hours.
  - interval: 1m
    input_series:
      - series: 'lockstep_reboot_incidents{job="reboots", instance="c", kind="version-stopped"}'
        values: '1x120 0x20'
      - series: 'lockstep_reboot_versions_blocked{job="reboots", instance="c"}'
        values: '1x140'
      - series: 'lockstep_reboot_stands_still{job="reboots", instance="c", group="web"}'
        values: '1x120 0x20'
      - series: 'lockstep_reboot_hosts_cannot_tell{job="reboots", instance="c", group="web"}'
        values: '2x120 0x20'
      - series: 'lockstep_reboot_oldest_waiting_seconds{job="reboots", instance="c", group="web"}'
        values: '2000000x120 0x20'
      # In another fleet, a host has been waiting for a window for weeks.
      - series: 'lockstep_reboot_oldest_waiting_seconds{job="reboots", instance="d", group="db"}'
        values: '2000000x140'
      - series: 'lockstep_reboot_incidents{job="reboots", instance="d", kind="long-wait", group="db"}'
        values: '1x140'
    promql_expr_test:
      - expr: count by (alertname, instance) (ALERTS{job="reboots", alertstate="firing"})
        eval_time: 100m
        exp_samples:
          - { labels: '{alertname="LockstepRebootsStopped", instance="c"}', value: 1 }
          - { labels: '{alertname="LockstepRebootsOverdue", instance="d"}', value: 1 }
      - expr: ALERTS{instance="c"}
        eval_time: 130m
        exp_samples: []
  # The webhook of a fleet refuses its messages.
  - interval: 1m
    input_series:
      - series: 'lockstep_reboot_webhooks_failing{job="reboots", instance="c"}'
        values: '0x5 1x20'
    alert_rule_test:
      - eval_time: 5m
        alertname: LockstepRebootMessagesLost
      - eval_time: 15m
        alertname: LockstepRebootMessagesLost
        exp_alerts:
          - exp_labels: { severity: warning, job: reboots, instance: c }
            exp_annotations:
              summary: Reboot notifications are not reaching their webhook. Run "lockstep reboot status".

  # A member that is catching up pages nobody, but raises a warning if it stays behind.
  - interval: 1m
    input_series:
      - series: 'lockstep_unhealthy{job="lockstep", instance="a", reason="catching_up"}'
        values: '1x70'
      - series: 'lockstep_cluster_version{job="lockstep", instance="a"}'
        values: '7x70'
    alert_rule_test:
      - eval_time: 65m
        alertname: LockstepMemberUnhealthy
      - eval_time: 50m
        alertname: LockstepSlowCatchUp
      - eval_time: 65m
        alertname: LockstepSlowCatchUp
        exp_alerts:
          - exp_labels: { severity: warning, job: lockstep, instance: a, reason: catching_up }
            exp_annotations:
              summary: a has been catching up for an hour, and may never finish.

  # A hung disk, beside a brief stall, a member without a leader, and a gateway.
  - interval: 1m
    input_series:
      - series: 'lockstep_unhealthy{job="lockstep", instance="a", reason="disk_stalled"}'
        values: '0 1 1 1 0 0'
      - series: 'lockstep_cluster_version{job="lockstep", instance="a"}'
        values: '7x10'
      - series: 'lockstep_unhealthy{job="lockstep", instance="b", reason="disk_stalled"}'
        values: '0 0 1 0 0 0'
      - series: 'lockstep_cluster_version{job="lockstep", instance="b"}'
        values: '7x10'
      - series: 'lockstep_unhealthy{job="lockstep", instance="c", reason="no_leader"}'
        values: '1x10'
      - series: 'lockstep_cluster_version{job="lockstep", instance="c"}'
        values: '7x10'
      - series: 'lockstep_unhealthy{job="lockstep", instance="g", reason="disk_stalled"}'
        values: '1x10'
      - series: 'lockstep_cluster_version{job="lockstep", instance="g"}'
        values: '0x10'
    alert_rule_test:
      - eval_time: 2m
        alertname: LockstepMemberUnhealthy
        exp_alerts:
          - exp_labels: { severity: critical, job: lockstep, instance: a, reason: disk_stalled }
            exp_annotations:
              summary: 'a is unhealthy (disk_stalled). Run "lockstep status --cluster" for details.'
      - eval_time: 4m
        alertname: LockstepMemberUnhealthy
