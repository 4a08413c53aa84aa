# Values for the alert rules of "lockstep exporter", for "promtool test rules".
rule_files: [../../../packaging/monitoring/alerts.yaml]
evaluation_interval: 1m
tests:
  - name: a deploy is silent, and a lasting problem fires once, even if its kind changes
    interval: 1m
    input_series:
      - series: 'lockstep_job_problem{job="lockstep-exporter", instance="a", name="deployed", kind="no-process"}'
        values: '_x5 1x3 stale'
      - series: 'lockstep_job_problem{job="lockstep-exporter", instance="a", name="sync", kind="late"}'
        values: '1x3 stale'
      - series: 'lockstep_job_problem{job="lockstep-exporter", instance="a", name="sync", kind="missed"}'
        values: '_x4 1x10 stale'
      - series: 'lockstep_job_problem{job="lockstep-exporter", instance="a", name="mail", kind="failed"}'
        values: '1x10 stale'
      - series: 'lockstep_lock_stuck_seconds{job="lockstep-exporter", instance="a", name="deploy"}'
        values: '301+60x10 stale'
      - series: 'lockstep_election_has_leader{job="lockstep-exporter", instance="a", name="deployed"}'
        values: '1x4 0x3 1x20'
      - series: 'lockstep_exporter_up{job="lockstep-exporter", instance="a"}'
        values: '1x20'
      - series: 'lockstep_exporter_unreadable{job="lockstep-exporter", instance="a"}'
        values: '1x10 0x10'
    promql_expr_test:
      - expr: count by (alertname, name) (ALERTS{alertstate="firing"})
        eval_time: 4m
        exp_samples: []
      - expr: count by (alertname, name) (ALERTS{alertstate="firing"})
        eval_time: 8m
        exp_samples:
          - { labels: '{alertname="LockstepJobLate", name="sync"}', value: 1 }
          - { labels: '{alertname="LockstepJobFailed", name="mail"}', value: 1 }
          - { labels: '{alertname="LockstepLockStuck", name="deploy"}', value: 1 }
          - { labels: '{alertname="LockstepExporterFailing"}', value: 1 }
      - expr: count by (alertname, name) (ALERTS)
        eval_time: 17m
        exp_samples: []

  - name: an election stays leaderless for a day, also if the exporter has restarted
    interval: 1m
    input_series:
      - series: 'lockstep_election_candidates{job="lockstep-exporter", instance="a", name="billing"}'
        values: '2x10 stale'
      - series: 'lockstep_election_has_leader{job="lockstep-exporter", instance="a", name="billing"}'
        values: '1x10 stale'
      - series: 'lockstep_locks{job="lockstep-exporter", instance="a"}'
        values: '_x12 0x1500'
    promql_expr_test:
      - expr: count by (alertname, name) (ALERTS{alertstate="firing"})
        eval_time: 23h
        exp_samples:
          - { labels: '{alertname="LockstepElectionLeaderless", name="billing"}', value: 1 }
      - expr: count(ALERTS)
        eval_time: 24h30m
        exp_samples: []

  - name: an exporter that is down raises one alert, and is not taken for a majority
    interval: 1m
    input_series:
      - series: 'up{job="lockstep-exporter", instance="a"}'
        values: '1x5 0x30'
      - series: 'lockstep_election_candidates{job="lockstep-exporter", instance="a", name="billing"}'
        values: '2x5 stale'
      - series: 'lockstep_election_has_leader{job="lockstep-exporter", instance="a", name="billing"}'
        values: '1x5 stale'
      - series: 'lockstep_locks{job="lockstep-exporter", instance="a"}'
        values: '0x5 stale'
      - series: 'lockstep_locks{job="lockstep-exporter", instance="b"}'
        values: '0x35'
      - series: 'lockstep_exporter_unreadable{job="lockstep-exporter", instance="b"}'
        values: '0x35'
    promql_expr_test:
      - expr: count by (alertname) (ALERTS)
        eval_time: 30m
        exp_samples:
          - { labels: '{alertname="LockstepMemberDown"}', value: 1 }

  - name: a stuck lock fires although its waiters pause between attempts
    interval: 1m
    input_series:
      - series: 'lockstep_lock_stuck_seconds{job="lockstep-exporter", instance="a", name="deploy"}'
        values: '301 stale 421 stale 541 stale 661 stale'
    alert_rule_test:
      - alertname: LockstepLockStuck
        eval_time: 7m
        exp_alerts:
          - exp_labels: { job: lockstep-exporter, instance: a, name: deploy, severity: warning }
            exp_annotations:
              summary: 'Clients are waiting for the lock deploy, which is not changing hands. Run "lockstep inspect lock" to find its holder.'
      - { alertname: LockstepLockStuck, eval_time: 9m, exp_alerts: [] }

  - name: a job that fails seven of eight runs fires until it is fixed, and a single failure is silent
    interval: 30s
    input_series:
      - series: 'lockstep_job_problem{job="lockstep-exporter", instance="a", name="flaky", kind="failed"}'
        values: '1x6 stale 1x6 stale 1x6 stale 1x6 stale'
      - series: 'lockstep_job_problem{job="lockstep-exporter", instance="a", name="every-four-minutes", kind="failed"}'
        values: '1x7 stale'
      - series: 'lockstep_job_problem{job="lockstep-exporter", instance="a", name="deployed", kind="interrupted"}'
        values: '1 stale _ 1 stale _ 1 stale _ 1 stale _ 1 stale'
    promql_expr_test:
      # Every minute from the sixth to the seventeenth; the last failure ends in the sixteenth.
      - expr: sum by (alertname, name) (count_over_time(ALERTS{alertstate="firing"}[1h]))
        eval_time: 30m
        exp_samples:
          - { labels: '{alertname="LockstepJobFailed", name="flaky"}', value: 12 }

  - name: an exporter is not taken for a majority, whatever else its scrape job is called
    interval: 1m
    input_series:
      - { series: 'up{job="lockstep-exporter-prod", instance="a"}', values: '0x10' }
      - { series: 'up{job="lockstep-prod-exporter", instance="a"}', values: '0x10' }
    promql_expr_test:
      - expr: count by (alertname) (ALERTS)
        eval_time: 10m
        exp_samples:
          - { labels: '{alertname="LockstepMemberDown"}', value: 2 }

  - name: members in a namespace that is named after some exporter still count as a majority
    interval: 1m
    input_series:
      - { series: 'up{job="invoice-exporter/lockstep", instance="a"}', values: '0x10' }
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertname="LockstepMajorityDown"})
        eval_time: 10m
        exp_samples:
          - { labels: '{alertname="LockstepMajorityDown"}', value: 1 }

  - name: one cluster doesn't hide the problems of another, and the alerts say which has them
    interval: 1m
    input_series:
      - { series: 'lockstep_election_has_leader{cluster="prod", name="billing"}', values: '0x10' }
      - { series: 'lockstep_election_has_leader{cluster="staging", name="billing"}', values: '1x10' }
      - { series: 'lockstep_job_problem{cluster="prod", name="mail", kind="failed"}', values: '1x10' }
      - { series: 'lockstep_job_problem{cluster="prod", name="sync", kind="late"}', values: '1x10' }
      - { series: 'lockstep_exporter_up{cluster="prod"}', values: '0x10' }
    promql_expr_test:
      - expr: count by (cluster) (ALERTS{alertstate="firing"})
        eval_time: 10m
        exp_samples:
          - { labels: '{cluster="prod"}', value: 4 }

  - name: an unreadable election is not leaderless, and doesn't hide one that is
    interval: 1m
    input_series:
      - { series: 'lockstep_locks{instance="a"}', values: '0x30' }
      - { series: 'lockstep_exporter_unreadable{instance="a"}', values: '1x30' }
      - { series: 'lockstep_election_candidates{instance="a", name="unreadable"}', values: '2x30' }
      - { series: 'lockstep_election_has_leader{instance="a", name="unreadable"}', values: '1 stale' }
      - { series: 'lockstep_election_candidates{instance="a", name="billing"}', values: '2 0x8 stale' }
      - { series: 'lockstep_election_has_leader{instance="a", name="billing"}', values: '1 0x8 stale' }
    promql_expr_test:
      - expr: count by (name) (ALERTS{alertname="LockstepElectionLeaderless", alertstate="firing"})
        eval_time: 25m
        exp_samples:
          - { labels: '{name="billing"}', value: 1 }

  - name: failed scrapes and a restart of the exporter resolve no alert, but a fix does
    interval: 1m
    input_series:
      - series: 'up{job="lockstep-exporter", instance="a"}'
        values: '1x9 0x17 1x30'
      - series: 'lockstep_locks{job="lockstep-exporter", instance="a"}'
        values: '0x9 stale _x19 0x30'
      - series: 'lockstep_job_problem{job="lockstep-exporter", instance="a", name="mail", kind="failed"}'
        values: '1x9 stale _x19 1x1 stale'
      - series: 'lockstep_job_problem{job="lockstep-exporter", instance="a", name="sync", kind="late"}'
        values: '1x9 stale _x19 1x1 stale'
      - series: 'lockstep_election_has_leader{job="lockstep-exporter", instance="a", name="billing"}'
        values: '0x9 stale _x19 0x1 stale'
      - series: 'lockstep_election_failing_seconds{job="lockstep-exporter", instance="a", name="search"}'
        values: '400x9 stale _x19 400x1 stale'
      - series: 'lockstep_lock_stuck_seconds{job="lockstep-exporter", instance="a", name="deploy"}'
        values: '400x9 stale _x19 400x1 stale'
      - series: 'lockstep_holder_blocked_seconds{job="lockstep-exporter", instance="a", name="db", holder="web-1"}'
        values: '120x9 stale _x19 120x1 stale'
      - series: 'lockstep_exporter_unreadable{job="lockstep-exporter", instance="a"}'
        values: '1x9 stale _x19 1x1 stale'
    promql_expr_test:
      - expr: count by (alertname, name) (ALERTS{alertstate="firing", alertname!="LockstepMemberDown"})
        eval_time: 10m
        exp_samples: &all
          - { labels: '{alertname="LockstepJobFailed", name="mail"}', value: 1 }
          - { labels: '{alertname="LockstepJobLate", name="sync"}', value: 1 }
          - { labels: '{alertname="LockstepElectionLeaderless", name="billing"}', value: 1 }
          - { labels: '{alertname="LockstepLeadersFailing", name="search"}', value: 1 }
          - { labels: '{alertname="LockstepLockStuck", name="deploy"}', value: 1 }
          - { labels: '{alertname="LockstepHolderBlocked", name="db"}', value: 1 }
          - { labels: '{alertname="LockstepExporterFailing"}', value: 1 }
      - expr: count by (alertname, name) (ALERTS{alertstate="firing", alertname!="LockstepMemberDown"})
        eval_time: 28m
        exp_samples: *all
      - expr: count by (alertname, name) (ALERTS{alertstate="firing", alertname!="LockstepMemberDown"})
        eval_time: 30m
        exp_samples: *all
      - expr: count(ALERTS)
        eval_time: 40m
        exp_samples: []
    alert_rule_test:
      - alertname: LockstepHolderBlocked
        eval_time: 20m
        exp_alerts:
          - exp_labels: { job: lockstep-exporter, instance: a, name: db, holder: web-1, severity: warning }
            exp_annotations:
              summary: 'web-1 holds db, and its event loop has been blocked for 2m 0s. End that process, or set maxMs if the block is expected.'

  - name: a short streak of failures is silent, and a hung job raises one alert
    interval: 1m
    input_series:
      - series: 'lockstep_election_failing_seconds{job="lockstep-exporter", instance="a", name="billing"}'
        values: '0+60x4 240x2 stale'
      - series: 'lockstep_job_problem{job="lockstep-exporter", instance="a", name="sync", kind="hung"}'
        values: '1x10'
      - series: 'lockstep_holder_blocked_seconds{job="lockstep-exporter", instance="a", name="sync", holder="web-1"}'
        values: '60+60x10'
    promql_expr_test:
      - expr: count by (alertname) (max_over_time(ALERTS[1h]))
        eval_time: 10m
        exp_samples:
          - { labels: '{alertname="LockstepHolderBlocked"}', value: 1 }
