# Values of months for the alert rules, for "promtool test rules".
rule_files: [../../../packaging/monitoring/alerts.yaml]
evaluation_interval: 12h
tests:
  - name: certificates
    interval: 12h
    input_series:
      # Valid for 100 days, for a year, and for 10 days.
      - series: 'lockstep_certificate_expiration_timestamp_seconds{job="lockstep", instance="a"}'
        values: '8640000x200'
      - series: 'lockstep_certificate_start_timestamp_seconds{job="lockstep", instance="a"}'
        values: '0x200'
      - series: 'lockstep_certificate_expiration_timestamp_seconds{job="lockstep", instance="b"}'
        values: '8640000x200'
      - series: 'lockstep_certificate_start_timestamp_seconds{job="lockstep", instance="b"}'
        values: '-22896000x200'
      - series: 'lockstep_certificate_expiration_timestamp_seconds{job="lockstep", instance="c"}'
        values: '864000x30'
      - series: 'lockstep_certificate_start_timestamp_seconds{job="lockstep", instance="c"}'
        values: '0x30'
      # A member of an older version does not report the start.
      - series: 'lockstep_certificate_expiration_timestamp_seconds{job="lockstep", instance="d"}'
        values: '3456000x30'
    alert_rule_test:
      - eval_time: 7d
        alertname: LockstepCertificate
      - eval_time: 8d
        alertname: LockstepCertificate
        exp_alerts:
          - exp_labels: { severity: warning, job: lockstep, instance: c }
            exp_annotations: { summary: A certificate on c expires in 2d 0h 0m 0s. }
      - eval_time: 15d
        alertname: LockstepCertificate
        exp_alerts:
          - exp_labels: { severity: warning, job: lockstep, instance: c }
            exp_annotations: { summary: A certificate on c expires in -5d 0h 0m 0s. }
          - exp_labels: { severity: warning, job: lockstep, instance: d }
            exp_annotations: { summary: A certificate on d expires in 25d 0h 0m 0s. }
      - eval_time: 70d
        alertname: LockstepCertificate
      - eval_time: 71d
        alertname: LockstepCertificate
        exp_alerts:
          - exp_labels: { severity: warning, job: lockstep, instance: b }
            exp_annotations: { summary: A certificate on b expires in 29d 0h 0m 0s. }
      - eval_time: 76d
        alertname: LockstepCertificate
        exp_alerts:
          - exp_labels: { severity: warning, job: lockstep, instance: a }
            exp_annotations: { summary: A certificate on a expires in 24d 0h 0m 0s. }
          - exp_labels: { severity: warning, job: lockstep, instance: b }
            exp_annotations: { summary: A certificate on b expires in 24d 0h 0m 0s. }

  - name: backups
    interval: 12h
    input_series:
      - series: 'lockstep_cluster_version{job="lockstep-never", instance="a"}'
        values: '4x200'
      - series: 'lockstep_cluster_version{job="lockstep-gateway", instance="a"}'
        values: '0x200'
      # A backup is sent after 5 days, and the member restarts half a day later. The next one is sent after 60 days.
      - series: 'lockstep_cluster_version{job="lockstep-once", instance="a"}'
        values: '4x200'
      - series: 'lockstep_last_backup_timestamp_seconds{job="lockstep-once", instance="a"}'
        values: '_x10 432000 _x109 5184000x10'
    alert_rule_test:
      - eval_time: 36h
        alertname: LockstepBackup
      - eval_time: 4d
        alertname: LockstepBackup
        exp_alerts: &both
          - exp_labels: { severity: warning, job: lockstep-never }
            exp_annotations: { summary: lockstep-never has not been backed up in two days. }
          - exp_labels: { severity: warning, job: lockstep-once }
            exp_annotations: { summary: lockstep-once has not been backed up in two days. }
      - eval_time: 6d
        alertname: LockstepBackup
        exp_alerts: &never
          - exp_labels: { severity: warning, job: lockstep-never }
            exp_annotations: { summary: lockstep-never has not been backed up in two days. }
      - eval_time: 8d
        alertname: LockstepBackup
        exp_alerts: *both
      - eval_time: 50d
        alertname: LockstepBackup
        exp_alerts: *both
      - eval_time: 61d
        alertname: LockstepBackup
        exp_alerts: *never
