# For `promtool test rules`. Each case has one faulty object, and others that must not raise the alert.
rule_files: [alerts.yaml]
evaluation_interval: 5m
tests:
  - interval: 1m
    input_series:
      - { series: 'up{instance="a",job="tallship"}', values: 0+0x60 }
      - { series: 'up{instance="b",job="tallship"}', values: 1x60 }
    alert_rule_test:
      - alertname: TallshipAgentDown
        eval_time: 30m
        exp_alerts:
          - exp_labels: { instance: a, job: tallship, severity: critical }
            exp_annotations: { summary: 'Prometheus cannot scrape a.' }

  - interval: 1m
    input_series:
      - { series: 'tallship_node_ready{node="a"}', values: 0+0x60 }
      - { series: 'tallship_node_ready{node="b"}', values: 1x60 }
      - { series: 'tallship_node_ready{node="c",availability="drain"}', values: 0+0x60 }
    alert_rule_test:
      - alertname: TallshipNodeDown
        eval_time: 30m
        exp_alerts:
          - exp_labels: { node: a, severity: critical }
            exp_annotations: { summary: 'Node a sends no heartbeats.' }

  - interval: 1m
    input_series:
      - { series: 'tallship_agent_locked{instance="a"}', values: 1x60 }
      - { series: 'tallship_agent_locked{instance="b"}', values: 0+0x60 }
    alert_rule_test:
      - alertname: TallshipNodeLocked
        eval_time: 30m
        exp_alerts:
          - exp_labels: { instance: a, severity: critical }
            exp_annotations: { summary: 'a is locked. Run tsctl cluster unlock there.' }

  - interval: 1m
    input_series:
      - { series: 'tallship_manager_up{instance="a"}', values: 0+0x60 }
      - { series: 'tallship_manager_up{instance="b"}', values: 1x60 }
    alert_rule_test:
      - alertname: TallshipManagerDown
        eval_time: 30m
        exp_alerts:
          - exp_labels: { instance: a, severity: critical }
            exp_annotations: { summary: 'The manager on a does not answer its agent.' }

  - interval: 1m
    input_series:
      - { series: 'tallship_node_manager_reachable{node="a"}', values: 0+0x60 }
      - { series: 'tallship_node_manager_reachable{node="b"}', values: 1x60 }
    alert_rule_test:
      - alertname: TallshipManagerUnreachable
        eval_time: 30m
        exp_alerts:
          - exp_labels: { node: a, severity: warning }
            exp_annotations: { summary: 'The leader cannot reach the manager on a.' }

  - interval: 1m
    input_series:
      - { series: 'tallship_raft_has_leader{job="a"}', values: 0+0x60 }
      - { series: 'tallship_raft_has_leader{job="b"}', values: 1x60 }
      - { series: 'tallship_raft_has_leader{job="b",instance="isolated"}', values: 0+0x60 }
    alert_rule_test:
      - alertname: TallshipNoLeader
        eval_time: 30m
        exp_alerts:
          - exp_labels: { job: a, severity: critical }
            exp_annotations: { summary: 'The managers have no leader, so failed tasks are not replaced.' }

  - interval: 1m
    input_series:
      - { series: 'tallship_raft_term{job="a"}', values: 1+1x60 }
      - { series: 'tallship_raft_term{job="b"}', values: 1x20 2x40 }
    alert_rule_test:
      - alertname: TallshipFrequentElections
        eval_time: 30m
        exp_alerts:
          - exp_labels: { job: a, severity: warning }
            exp_annotations: { summary: 'The managers keep electing new leaders.' }

  - interval: 1m
    input_series:
      - { series: 'tallship_raft_disk_full{instance="a"}', values: 1x60 }
      - { series: 'tallship_raft_disk_full{instance="b"}', values: 0+0x60 }
    alert_rule_test:
      - alertname: TallshipRaftDiskFull
        eval_time: 30m
        exp_alerts:
          - exp_labels: { instance: a, severity: critical }
            exp_annotations: { summary: 'a has no space for the Raft log.' }

  - interval: 1m
    input_series:
      - { series: 'tallship_service_desired_tasks{service="a",mode="replicated"}', values: 2x60 }
      - { series: 'tallship_service_running_tasks{service="a",mode="replicated"}', values: 0+0x60 }
      - { series: 'tallship_service_completed_tasks{service="a",mode="replicated"}', values: 0+0x60 }
      - { series: 'tallship_service_desired_tasks{service="b",mode="replicated"}', values: 2x60 }
      - { series: 'tallship_service_running_tasks{service="b",mode="replicated"}', values: 1x60 }
      - { series: 'tallship_service_completed_tasks{service="b",mode="replicated"}', values: 0+0x60 }
      - { series: 'tallship_service_desired_tasks{service="healthy",mode="replicated"}', values: 2x60 }
      - { series: 'tallship_service_running_tasks{service="healthy",mode="replicated"}', values: 2x60 }
      - { series: 'tallship_service_completed_tasks{service="healthy",mode="replicated"}', values: 0+0x60 }
      - { series: 'tallship_service_desired_tasks{service="stopped",mode="replicated"}', values: 0+0x60 }
      - { series: 'tallship_service_running_tasks{service="stopped",mode="replicated"}', values: 0+0x60 }
      - { series: 'tallship_service_completed_tasks{service="stopped",mode="replicated"}', values: 0+0x60 }
      - { series: 'tallship_service_desired_tasks{service="migration",mode="replicated"}', values: 1x60 }
      - { series: 'tallship_service_running_tasks{service="migration",mode="replicated"}', values: 0+0x60 }
      - { series: 'tallship_service_completed_tasks{service="migration",mode="replicated"}', values: 1x60 }
      - { series: 'tallship_service_desired_tasks{service="backup",mode="replicated-job"}', values: 1x60 }
      - { series: 'tallship_service_running_tasks{service="backup",mode="replicated-job"}', values: 0+0x60 }
      - { series: 'tallship_service_completed_tasks{service="backup",mode="replicated-job"}', values: 0+0x60 }
    alert_rule_test:
      - alertname: TallshipServiceDown
        eval_time: 30m
        exp_alerts:
          - exp_labels: { service: a, severity: critical }
            exp_annotations: { summary: 'Service a has no running task.' }

  - interval: 1m
    input_series:
      - { series: 'tallship_service_desired_tasks{service="a",mode="replicated"}', values: 2x60 }
      - { series: 'tallship_service_running_tasks{service="a",mode="replicated"}', values: 0+0x60 }
      - { series: 'tallship_service_completed_tasks{service="a",mode="replicated"}', values: 0+0x60 }
      - { series: 'tallship_service_desired_tasks{service="b",mode="replicated"}', values: 2x60 }
      - { series: 'tallship_service_running_tasks{service="b",mode="replicated"}', values: 1x60 }
      - { series: 'tallship_service_completed_tasks{service="b",mode="replicated"}', values: 0+0x60 }
      - { series: 'tallship_service_desired_tasks{service="healthy",mode="replicated"}', values: 2x60 }
      - { series: 'tallship_service_running_tasks{service="healthy",mode="replicated"}', values: 2x60 }
      - { series: 'tallship_service_completed_tasks{service="healthy",mode="replicated"}', values: 0+0x60 }
      - { series: 'tallship_service_desired_tasks{service="stopped",mode="replicated"}', values: 0+0x60 }
      - { series: 'tallship_service_running_tasks{service="stopped",mode="replicated"}', values: 0+0x60 }
      - { series: 'tallship_service_completed_tasks{service="stopped",mode="replicated"}', values: 0+0x60 }
      - { series: 'tallship_service_desired_tasks{service="migration",mode="replicated"}', values: 1x60 }
      - { series: 'tallship_service_running_tasks{service="migration",mode="replicated"}', values: 0+0x60 }
      - { series: 'tallship_service_completed_tasks{service="migration",mode="replicated"}', values: 1x60 }
      - { series: 'tallship_service_desired_tasks{service="backup",mode="replicated-job"}', values: 1x60 }
      - { series: 'tallship_service_running_tasks{service="backup",mode="replicated-job"}', values: 0+0x60 }
      - { series: 'tallship_service_completed_tasks{service="backup",mode="replicated-job"}', values: 0+0x60 }
      - { series: 'tallship_service_desired_tasks{service="rolling",mode="replicated"}', values: 2x60 }
      - { series: 'tallship_service_running_tasks{service="rolling",mode="replicated"}', values: 1x60 }
      - { series: 'tallship_service_completed_tasks{service="rolling",mode="replicated"}', values: 0+0x60 }
      - { series: 'tallship_service_update_state{service="rolling",state="updating"}', values: 1x60 }
    alert_rule_test:
      - alertname: TallshipServiceDegraded
        eval_time: 30m
        exp_alerts:
          - exp_labels: { service: b, severity: warning }
            exp_annotations: { summary: 'Service b has too few running tasks.' }

  - interval: 1m
    input_series:
      - { series: 'tallship_service_task_failures_total{service="a"}', values: 0+1x60 }
      - { series: 'tallship_service_task_failures_total{service="b"}', values: 0x20 1x40 }
    alert_rule_test:
      - alertname: TallshipTasksFailing
        eval_time: 30m
        exp_alerts:
          - exp_labels: { service: a, severity: warning }
            exp_annotations: { summary: 'Tasks of a keep failing. See tsctl service ps.' }

  - interval: 1m
    input_series:
      - { series: 'tallship_service_update_state{service="a",state="paused"}', values: 1x60 }
      - { series: 'tallship_service_update_state{service="b",state="completed"}', values: 1x60 }
    alert_rule_test:
      - alertname: TallshipRolloutPaused
        eval_time: 30m
        exp_alerts:
          - exp_labels: { service: a, severity: warning }
            exp_annotations: { summary: 'The rollout of a failed and is paused.' }

  - interval: 1m
    input_series:
      - {
          series: 'tallship_service_update_state{service="a",state="updating",instance="old-leader"}',
          values: 1x10 stale,
        }
      - {
          series: 'tallship_service_update_state{service="a",state="updating",instance="new-leader"}',
          values: _x11 1x50,
        }
      - { series: 'tallship_service_update_state{service="b",state="updating"}', values: _x20 1x40 }
    alert_rule_test:
      - alertname: TallshipRolloutStuck
        eval_time: 30m
        exp_alerts:
          - exp_labels: { service: a, severity: warning }
            exp_annotations: { summary: 'The rollout of a has not finished in 30 minutes.' }

  - interval: 1m
    input_series:
      - { series: 'tallship_service_update_state{service="a",state="rollback_completed"}', values: 1x60 }
      - { series: 'tallship_service_update_state{service="b",state="rollback_completed"}', values: 1x60 }
      - { series: 'tallship_service_update_end_timestamp_seconds{service="a"}', values: 1500x60 }
      - { series: 'tallship_service_update_end_timestamp_seconds{service="b"}', values: 60x60 }
    alert_rule_test:
      - alertname: TallshipRolledBack
        eval_time: 30m
        exp_alerts:
          - exp_labels: { service: a, severity: warning }
            exp_annotations: { summary: 'Service a was rolled back.' }

  - interval: 1m
    input_series:
      - { series: 'tallship_container_memory_bytes{container="a"}', values: 99x60 }
      - { series: 'tallship_container_memory_bytes{container="b"}', values: 50x60 }
      - { series: 'tallship_container_memory_limit_bytes{container="a"}', values: 100x60 }
      - { series: 'tallship_container_memory_limit_bytes{container="b"}', values: 100x60 }
    alert_rule_test:
      - alertname: TallshipContainerMemoryHigh
        eval_time: 30m
        exp_alerts:
          - exp_labels: { container: a, severity: warning }
            exp_annotations: { summary: 'Container a is close to its memory limit.' }

  - interval: 1m
    input_series:
      - { series: 'tallship_oom_kills_total{instance="a"}', values: 0x20 1x40 }
      - { series: 'tallship_oom_kills_total{instance="b"}', values: 1x60 }
    alert_rule_test:
      - alertname: TallshipOutOfMemory
        eval_time: 30m
        exp_alerts:
          - exp_labels: { instance: a, severity: warning }
            exp_annotations: { summary: 'A container on a ran out of memory.' }

  - interval: 1m
    input_series:
      - { series: 'tallship_path_up{instance="a",peer="p"}', values: 0+0x60 }
      - { series: 'tallship_path_up{instance="b",peer="p"}', values: 1x60 }
      - { series: 'tallship_path_up{instance="a",peer_id="off"}', values: 0+0x60 }
      - { series: 'tallship_node_ready{node_id="off"}', values: 0+0x60 }
    alert_rule_test:
      - alertname: TallshipPathDown
        eval_time: 30m
        exp_alerts:
          - exp_labels: { instance: a, peer: p, severity: critical }
            exp_annotations: { summary: 'a cannot reach p. Run tsctl network check.' }

  - interval: 1m
    input_series:
      - { series: 'tallship_path_loss_ratio{instance="a",peer="p"}', values: 0.1x60 }
      - { series: 'tallship_path_loss_ratio{instance="b",peer="p"}', values: 0x24 1 0x30 }
      - { series: 'tallship_path_up{instance="a",peer="p"}', values: 1x60 }
      - { series: 'tallship_path_up{instance="b",peer="p"}', values: 1x24 0 1x30 }
    alert_rule_test:
      - alertname: TallshipPathLossy
        eval_time: 30m
        exp_alerts:
          - exp_labels: { instance: a, peer: p, severity: warning }
            exp_annotations: { summary: 'Packets are lost between a and p.' }

  - interval: 1m
    input_series:
      - { series: 'tallship_path_mtu_black_hole{instance="a",peer="p"}', values: 2x60 }
      - { series: 'tallship_path_mtu_black_hole{instance="b",peer="p"}', values: 1x60 }
    alert_rule_test:
      - alertname: TallshipMtuBlackHole
        eval_time: 30m
        exp_alerts:
          - exp_labels: { instance: a, peer: p, severity: warning }
            exp_annotations: { summary: 'Large packets from a do not reach p.' }

  - interval: 1m
    input_series:
      - { series: 'tallship_dns_responses_total{instance="a",code="SERVFAIL"}', values: 0+50x60 }
      - { series: 'tallship_dns_responses_total{instance="b",code="SERVFAIL"}', values: 0+1x60 }
      - { series: 'tallship_dns_responses_total{instance="a",code="NXDOMAIN"}', values: 0+99x60 }
      - { series: 'tallship_dns_responses_total{instance="b",code="NXDOMAIN"}', values: 0+99x60 }
    alert_rule_test:
      - alertname: TallshipDnsFailing
        eval_time: 30m
        exp_alerts:
          - exp_labels: { instance: a, severity: warning }
            exp_annotations: { summary: 'DNS lookups on a fail. Check its upstream servers.' }

  - interval: 1m
    input_series:
      - { series: 'tallship_network_repairs_total{instance="a"}', values: 0+1x60 }
      - { series: 'tallship_network_repairs_total{instance="b"}', values: 0x10 50x50 }
    alert_rule_test:
      - alertname: TallshipRepeatedRepairs
        eval_time: 30m
        exp_alerts:
          - exp_labels: { instance: a, severity: warning }
            exp_annotations: { summary: 'Another program keeps changing the network configuration of a.' }

  - interval: 1m
    input_series:
      - { series: 'tallship_flow_dropped_records_total{instance="a"}', values: 0+9x60 }
      - { series: 'tallship_flow_dropped_records_total{instance="b"}', values: 9x60 }
    alert_rule_test:
      - alertname: TallshipFlowRecordsDropped
        eval_time: 30m
        exp_alerts:
          - exp_labels: { instance: a, severity: warning }
            exp_annotations: { summary: 'The flow history of a is incomplete.' }

  - interval: 1m
    input_series:
      - { series: 'tallship_disk_available_bytes{instance="a",path="/data"}', values: 9x60 }
      - { series: 'tallship_disk_available_bytes{instance="b",path="/data"}', values: 50x60 }
      - { series: 'tallship_disk_size_bytes{instance="a",path="/data"}', values: 100x60 }
      - { series: 'tallship_disk_size_bytes{instance="b",path="/data"}', values: 100x60 }
    alert_rule_test:
      - alertname: TallshipDiskLow
        eval_time: 30m
        exp_alerts:
          - exp_labels: { instance: a, path: /data, severity: warning }
            exp_annotations: { summary: '/data on a is low on space or inodes.' }

  - interval: 1m
    input_series:
      - { series: 'tallship_node_disk_pressure{node="a"}', values: 1x60 }
      - { series: 'tallship_node_disk_pressure{node="b"}', values: 0+0x60 }
    alert_rule_test:
      - alertname: TallshipDiskPressure
        eval_time: 30m
        exp_alerts:
          - exp_labels: { node: a, severity: critical }
            exp_annotations: { summary: 'Node a takes no new tasks because a disk is full.' }

  - interval: 1m
    input_series:
      - { series: 'tallship_certificate_expiry_timestamp_seconds{instance="a",certificate="node"}', values: 2000x60 }
      - { series: 'tallship_certificate_expiry_timestamp_seconds{instance="b",certificate="node"}', values: 5000x60 }
      - { series: 'tallship_certificate_renewal_timestamp_seconds{instance="a"}', values: 0+0x60 }
      - { series: 'tallship_certificate_renewal_timestamp_seconds{instance="b"}', values: 1000x60 }
    alert_rule_test:
      - alertname: TallshipCertificateNotRenewed
        eval_time: 30m
        exp_alerts:
          - exp_labels: { instance: a, severity: warning }
            exp_annotations: { summary: 'The certificate of a is in the last quarter of its lifetime.' }

  - interval: 1m
    input_series:
      - { series: 'tallship_certificate_expiry_timestamp_seconds{job="a",certificate="ca"}', values: 7000000x60 }
      - { series: 'tallship_certificate_expiry_timestamp_seconds{job="b",certificate="ca"}', values: 9000000x60 }
    alert_rule_test:
      - alertname: TallshipCaExpiring
        eval_time: 30m
        exp_alerts:
          - exp_labels: { job: a, severity: warning }
            exp_annotations: { summary: 'The root CA expires within 90 days. Rotate it.' }

  - interval: 1m
    input_series:
      - { series: 'tallship_credential_expiry_timestamp_seconds{credential="a"}', values: 500000x60 }
      - { series: 'tallship_credential_expiry_timestamp_seconds{credential="b"}', values: 700000x60 }
      - { series: 'tallship_credential_expiry_timestamp_seconds{credential="expired"}', values: 0+0x60 }
    alert_rule_test:
      - alertname: TallshipCredentialExpiring
        eval_time: 30m
        exp_alerts:
          - exp_labels: { credential: a, severity: warning }
            exp_annotations: { summary: 'Client credential a expires within a week.' }

  - interval: 1m
    input_series:
      - { series: 'tallship_kernel_table_entries{instance="a",table="conntrack"}', values: 900x60 }
      - { series: 'tallship_kernel_table_limit{instance="a",table="conntrack"}', values: 1000x60 }
      - { series: 'tallship_kernel_table_overflows_total{instance="b",table="neighbour_ipv4"}', values: 0+1x60 }
      - { series: 'tallship_kernel_table_overflows_total{instance="c",table="neighbour_ipv4"}', values: 7x60 }
    alert_rule_test:
      - alertname: TallshipKernelTableFilling
        eval_time: 30m
        exp_alerts:
          - exp_labels: { instance: a, table: conntrack, severity: warning }
            exp_annotations: { summary: 'The conntrack table of a is nearly full or has dropped packets.' }
          - exp_labels: { instance: b, table: neighbour_ipv4, severity: warning }
            exp_annotations: { summary: 'The neighbour_ipv4 table of b is nearly full or has dropped packets.' }
