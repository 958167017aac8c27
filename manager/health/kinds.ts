/** Declares every kind of entry in `tsctl status`, with the description that `npm run docs` puts in the manual. */

/** The kinds that are normally a problem. */
export const problemKinds = {
  'quorum-lost': 'The manager that answers has no leader.',
  'state-outdated': 'Nodes refuse the leader, because its state is older than what they have seen.',
  'node-down': 'A node is down. For five minutes after a shutdown or a reboot of a worker, this is only a risk.',
  'host-sick':
    "A node's agent answers, but one of its disks, its container runtime or one of its sockets does not work, is very slow, or cannot be tested.",
  'manager-unreachable': 'The leader cannot reach a manager whose node is not down.',
  'manager-not-voting': 'A new manager has not joined the other managers, or has not caught up with them.',
  'reports-missing': "A node is up, but its reports have not reached the leader's event bus for 90 seconds.",
  'link-down': 'Two nodes are up, but all test packets between them are lost.',
  'link-degraded': 'The network between two nodes loses some test packets, or all large packets.',
  'network-fault':
    "A node's container networks have a changed setting, a duplicate IP address, an outdated conntrack entry or a WireGuard error.",
  'kernel-table-full': "A node's conntrack or neighbour table is full, so the kernel drops packets.",
  'proxy-blocked': "A node's proxy gets no requests, and another node cannot connect to its port 80 or 443.",
  'port-closed': 'A task does not listen on a published TCP port, or listens only on localhost.',
  'port-blocked':
    "A published TCP port does not answer the nodes' probes. This is only a risk unless visitors are known to be affected.",
  'connections-failing': "Many of a service's connections to one destination are refused, unanswered or denied.",
  'dns-server-down':
    "Containers' lookups of outside names fail, and none of their DNS servers answers. While no service is affected, this is a risk.",
  'lookups-failing': 'The DNS lookups of a name that a service needs keep failing.',
  'disk-low': "A node's disk is nearly full, or short of inodes.",
  'pool-low': "The pool that holds a node's replicated volumes is nearly full, and cannot grow.",
  'proxy-failed': 'The proxy does not work on a node, or no node runs it.',
  'floating-ip-down': 'No node holds a floating IP, or your provider has not assigned the address to its node.',
  'crash-loop': 'A replica has failed three times in a row.',
  restarting: 'A replica keeps restarting, although its tasks run for a while or exit with code 0.',
  'job-late': "A run of a scheduled job hangs, or the job's runs take longer than its schedule allows.",
  'tasks-failing':
    'A task has failed, is unhealthy, paused or frozen, or has no suitable node to run on. A frozen task, or a global service whose constraints no node meets, is only a risk until another service fails.',
  'domain-failing': "A domain is not served, or one of its tasks fails the proxy's requests.",
  'release-worse': "A service's new release answers its visitors worse than the previous one did.",
  'requests-failing': "Many of a service's requests fail.",
  'requests-slow': "Many of a service's responses are much slower than usual.",
  'import-unfinished': "`tsctl stack import` has not finished, so the stack's ports and domains are closed.",
  'docker-copy-running': 'Docker runs an imported project again, while the cluster still has its stack.',
  'deploy-failed': "A stack's last deploy or rollback failed.",
  'update-failed': 'An update of a single service failed, and has paused or rolled itself back.',
  'move-failed': 'A volume move failed within the last day, and was not repeated.',
  'restore-failed': 'A restore failed within the last day, and was not repeated.',
  'backup-failed':
    'The last backup failed completely or partly, a backup is overdue, or verifying or deleting backups failed.',
  'rehearsal-failed': 'The last rehearsal of a backup failed, or its copy cannot be removed.',
  'backup-paused': 'Backups are paused, as after the restore of a cluster. If you turned them off, this is a risk.',
  'backup-unreachable': 'The backup repository cannot be opened, or the node that has it is down.',
  'notify-failing': 'A notification target does not accept messages or heartbeats. The other targets are told.',
  'certificate-failed': "A domain's certificate cannot be obtained or renewed.",
  'certificate-expiring': "A domain's certificate is about to expire, or has expired.",
  'copy-late': 'A replicated volume lacks a standby, or a standby is out of date.',
  'volume-unavailable':
    "A replicated volume's node is down or has lost the data, and no standby has taken over. Or its node uses a copy that has diverged from a standby.",
  'data-missing': 'A volume or a directory was deleted from its node, and a task still runs without the data.',
  failover: 'A volume has failed over, and does not have all its copies again yet.',
} as const;

/** The kinds that are normally a risk. */
export const riskKinds = {
  'disk-filling': "A node's disk is 85% full, or grows fast enough to fill up within a day.",
  'pool-filling':
    "The pool that holds a node's replicated volumes is 85% full, or grows fast enough to fill up within a day.",
  'bind-filling':
    'A local disk that tasks write to through a bind mount is 85% full, is short of inodes, or grows fast enough to fill up within a day. A disk without space or inodes is a problem.',
  'memory-low': 'A node uses 90% of its memory.',
  'memory-limit': 'A task uses 90% of its memory limit.',
  'clock-skew': "A node's clock differs from those of most other nodes by 5 seconds or more.",
  'credential-expiring': 'A credential expires within a week, or has just expired.',
  'ca-expiring': "The root certificate of the cluster's certificate authority expires within 90 days.",
  'node-certificate-expiring': 'A node has failed to renew its certificate.',
  'service-stopped':
    'A service is stopped while the rest of its stack runs, or was scaled to 0 after its deploy. It is a problem if another service fails without it.',
  'domain-removed': "A stack's last deploy or rollback has removed a domain that had visitors, within the last day.",
  'deploy-stuck': 'A deploy, a rollback or an update makes no progress.',
  'node-drained': 'A node is up, but drained or paused.',
  'single-host': 'All replicas of a service run on one node, and `tsctl service rebalance` could spread them.',
  'members-share-host': 'Two members of a clustered application, such as etcd, keep their data on one node.',
  'no-backup': 'A service has data that is in no backup.',
  'backup-unprotected': 'Any node could destroy the backups in the bucket, including their earlier versions.',
  'backup-on-same-host': 'The backups are in a directory of the node that has the data.',
  'failover-unready': 'A replicated volume would not fail over as its labels ask.',
  'host-unfit': 'A node fails one of the checks of `tsctl doctor`.',
  'data-left-behind': 'A task has moved to another node without its anonymous volume.',
  'separate-volume': 'A node has a volume with the name of a replicated volume, which is not one of its copies.',
  'lost-writes': "After a failover, the volume's old node may have writes that were never copied.",
  'upgrade-unfinished': 'An upgrade of Tallship is on trial or has stopped, and can still be rolled back.',
  'versions-mixed': 'The nodes run different versions of Tallship.',
  'network-unencrypted': 'A network has the option `encrypted`, but its traffic is not encrypted.',
} as const;

export type ProblemKind = keyof typeof problemKinds | keyof typeof riskKinds;
