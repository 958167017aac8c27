# Prometheus alert rules for Tallship. They expect one scrape job per cluster; TallshipAgentDown expects its name to be tallship.
# Rules on the leader's metrics drop the instance label, so that an alert keeps its identity when the leader changes.
groups:
  - name: tallship-cluster
    rules:
      - alert: TallshipAgentDown
        expr: up{job="tallship"} == 0
        for: 3m
        labels: { severity: critical }
        annotations:
          summary: 'Prometheus cannot scrape {{ $labels.instance }}.'
      - alert: TallshipNodeDown
        expr: max by (job, node) (tallship_node_ready{availability!="drain"}) == 0
        for: 2m
        labels: { severity: critical }
        annotations:
          summary: 'Node {{ $labels.node }} sends no heartbeats.'
      - alert: TallshipNodeLocked
        expr: tallship_agent_locked == 1
        for: 5m
        labels: { severity: critical }
        annotations:
          summary: '{{ $labels.instance }} is locked. Run tsctl cluster unlock there.'
      - alert: TallshipManagerDown
        expr: tallship_manager_up == 0
        for: 2m
        labels: { severity: critical }
        annotations:
          summary: 'The manager on {{ $labels.instance }} does not answer its agent.'
      - alert: TallshipManagerUnreachable
        expr: max by (job, node) (tallship_node_manager_reachable) == 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: 'The leader cannot reach the manager on {{ $labels.node }}.'
      - alert: TallshipNoLeader
        expr: max by (job) (tallship_raft_has_leader) == 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: 'The managers have no leader, so failed tasks are not replaced.'
      - alert: TallshipFrequentElections
        expr: max by (job) (changes(tallship_raft_term[15m])) > 3
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: 'The managers keep electing new leaders.'
      - alert: TallshipRaftDiskFull
        expr: tallship_raft_disk_full == 1
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: '{{ $labels.instance }} has no space for the Raft log.'
  - name: tallship-services
    rules:
      - alert: TallshipServiceDown
        expr: |
          max by (job, service) (tallship_service_desired_tasks{mode!~".*-job"} - tallship_service_completed_tasks > 0
          and tallship_service_running_tasks == 0)
        for: 3m
        labels: { severity: critical }
        annotations:
          summary: 'Service {{ $labels.service }} has no running task.'
      - alert: TallshipServiceDegraded
        expr: |
          max by (job, service) (tallship_service_desired_tasks{mode!~".*-job"} - tallship_service_completed_tasks
          > (tallship_service_running_tasks > 0))
          unless on (job, service) tallship_service_update_state{state=~"updating|rollback_started"}
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: 'Service {{ $labels.service }} has too few running tasks.'
      - alert: TallshipTasksFailing
        expr: sum by (job, service) (increase(tallship_service_task_failures_total[15m])) > 3
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: 'Tasks of {{ $labels.service }} keep failing. See tsctl service ps.'
      - alert: TallshipRolloutPaused
        expr: max by (job, service) (tallship_service_update_state{state=~"paused|rollback_paused"})
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: 'The rollout of {{ $labels.service }} failed and is paused.'
      - alert: TallshipRolloutStuck
        expr: max by (job, service) (tallship_service_update_state{state=~"updating|rollback_started"})
        for: 30m
        labels: { severity: warning }
        annotations:
          summary: 'The rollout of {{ $labels.service }} has not finished in 30 minutes.'
      - alert: TallshipRolledBack
        expr: |
          max by (job, service) (time() - tallship_service_update_end_timestamp_seconds < 900
          and ignoring (state) tallship_service_update_state{state="rollback_completed"})
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: 'Service {{ $labels.service }} was rolled back.'
      - alert: TallshipContainerMemoryHigh
        expr: tallship_container_memory_bytes / tallship_container_memory_limit_bytes > 0.95
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: 'Container {{ $labels.container }} is close to its memory limit.'
      - alert: TallshipOutOfMemory
        expr: increase(tallship_oom_kills_total[15m]) > 0
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: 'A container on {{ $labels.instance }} ran out of memory.'
  - name: tallship-network
    rules:
      - alert: TallshipPathDown
        expr: |
          tallship_path_up == 0
          unless on (job, peer_id) label_replace(tallship_node_ready == 0, "peer_id", "$1", "node_id", "(.+)")
        for: 2m
        labels: { severity: critical }
        annotations:
          summary: '{{ $labels.instance }} cannot reach {{ $labels.peer }}. Run tsctl network check.'
      - alert: TallshipPathLossy
        expr: avg_over_time(tallship_path_loss_ratio[2m]) > 0.02 and tallship_path_up == 1
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: 'Packets are lost between {{ $labels.instance }} and {{ $labels.peer }}.'
      - alert: TallshipMtuBlackHole
        expr: tallship_path_mtu_black_hole == 2
        for: 2m
        labels: { severity: warning }
        annotations:
          summary: 'Large packets from {{ $labels.instance }} do not reach {{ $labels.peer }}.'
      - alert: TallshipDnsFailing
        expr: |
          rate(tallship_dns_responses_total{code="SERVFAIL"}[5m])
          / ignoring (code) sum without (code) (rate(tallship_dns_responses_total[5m])) > 0.1
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: 'DNS lookups on {{ $labels.instance }} fail. Check its upstream servers.'
      - alert: TallshipRepeatedRepairs
        expr: increase(tallship_network_repairs_total[10m]) > 3
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: 'Another program keeps changing the network configuration of {{ $labels.instance }}.'
      - alert: TallshipFlowRecordsDropped
        expr: rate(tallship_flow_dropped_records_total[5m]) > 0
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: 'The flow history of {{ $labels.instance }} is incomplete.'
  - name: tallship-hosts
    rules:
      - alert: TallshipDiskLow
        expr: |
          tallship_disk_available_bytes / tallship_disk_size_bytes < 0.15
          or tallship_disk_available_inodes / tallship_disk_inodes < 0.1
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: '{{ $labels.path }} on {{ $labels.instance }} is low on space or inodes.'
      - alert: TallshipKernelTableFilling
        expr: |
          tallship_kernel_table_entries / tallship_kernel_table_limit > 0.8
          or increase(tallship_kernel_table_overflows_total[15m]) > 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: 'The {{ $labels.table }} table of {{ $labels.instance }} is nearly full or has dropped packets.'
      - alert: TallshipDiskPressure
        expr: max by (job, node) (tallship_node_disk_pressure) == 1
        for: 2m
        labels: { severity: critical }
        annotations:
          summary: 'Node {{ $labels.node }} takes no new tasks because a disk is full.'
      - alert: TallshipCertificateNotRenewed
        expr: |
          (tallship_certificate_expiry_timestamp_seconds{certificate="node"} - time())
          < ignoring (certificate) (time() - tallship_certificate_renewal_timestamp_seconds)
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: 'The certificate of {{ $labels.instance }} is in the last quarter of its lifetime.'
      - alert: TallshipCaExpiring
        expr: min by (job) (tallship_certificate_expiry_timestamp_seconds{certificate="ca"}) - time() < 90 * 86400
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: 'The root CA expires within 90 days. Rotate it.'
      - alert: TallshipCredentialExpiring
        expr: max by (job, credential) (tallship_credential_expiry_timestamp_seconds) - time() > 0 < 7 * 86400
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: 'Client credential {{ $labels.credential }} expires within a week.'
