// @ts-nocheck
// Original file: telemetry.proto

import type { FlowInput as _tallship_v1_FlowInput, Flow as _tallship_v1_Flow } from '../../tallship/v1/Flow.ts';
import type { DnsFailureInput as _tallship_v1_DnsFailureInput, DnsFailure as _tallship_v1_DnsFailure } from '../../tallship/v1/DnsFailure.ts';
import type { PathSampleInput as _tallship_v1_PathSampleInput, PathSample as _tallship_v1_PathSample } from '../../tallship/v1/PathSample.ts';
import type { NodeStatsInput as _tallship_v1_NodeStatsInput, NodeStats as _tallship_v1_NodeStats } from '../../tallship/v1/NodeStats.ts';
import type { ContainerStatsInput as _tallship_v1_ContainerStatsInput, ContainerStats as _tallship_v1_ContainerStats } from '../../tallship/v1/ContainerStats.ts';
import type { RequestStatsInput as _tallship_v1_RequestStatsInput, RequestStats as _tallship_v1_RequestStats } from '../../tallship/v1/RequestStats.ts';
import type { NodeAuditInput as _tallship_v1_NodeAuditInput, NodeAudit as _tallship_v1_NodeAudit } from '../../tallship/v1/NodeAudit.ts';
import type { SilentDnsServersInput as _tallship_v1_SilentDnsServersInput, SilentDnsServers as _tallship_v1_SilentDnsServers } from '../../tallship/v1/SilentDnsServers.ts';
import type { Long } from '@grpc/proto-loader';

/**
 * What a node observed in one interval. Agents publish one every 5 seconds on `ts.flow.<node>.report` and on `ts.stat.<node>`. After a
 * few minutes, managers serve them merged into intervals of up to a minute.
 */
export interface NodeReportInput {
  'nodeId'?: (string);
  'hostname'?: (string);
  /**
   * The start and end of the report's interval, by the node's clock.
   */
  'startMs'?: (number | string | Long);
  'endMs'?: (number | string | Long);
  /**
   * Identifies the agent's process. It changes when the agent restarts.
   */
  'runId'?: (string);
  /**
   * The report's sequence number, which counts from 1 for each `run_id` and bus subject. A merged report has the number of its last part.
   */
  'sequence'?: (number | string | Long);
  /**
   * The sequence number of the oldest report that the agent can still resend.
   */
  'oldestSequence'?: (number | string | Long);
  /**
   * The number of earlier reports that the agent had to discard before this manager received them.
   */
  'droppedReports'?: (number | string | Long);
  'flows'?: (_tallship_v1_FlowInput)[];
  'dnsFailures'?: (_tallship_v1_DnsFailureInput)[];
  /**
   * The paths to other nodes that have been measured. A merged report keeps all unhealthy paths and at most 16 healthy ones.
   */
  'paths'?: (_tallship_v1_PathSampleInput)[];
  /**
   * Connections, flows and lookups that were not recorded because a table was full.
   */
  'droppedRecords'?: (number | string | Long);
  /**
   * Why this node records no flows, or not all of them.
   */
  'flowWarning'?: (string);
  /**
   * The node's resource usage. It and `containers` are set only in reports on the subject `ts.stat.<node>`.
   */
  'stats'?: (_tallship_v1_NodeStatsInput);
  'containers'?: (_tallship_v1_ContainerStatsInput)[];
  /**
   * The request statistics of each service that got requests. Only ingress nodes report them.
   */
  'requests'?: (_tallship_v1_RequestStatsInput)[];
  /**
   * The latest result of the node's own checks. It is set only in reports on the subject `ts.flow.<node>.report`.
   */
  'audit'?: (_tallship_v1_NodeAuditInput);
  /**
   * It is set only in reports on the subject `ts.flow.<node>.report`.
   */
  'silentDnsServers'?: (_tallship_v1_SilentDnsServersInput)[];
}

/**
 * What a node observed in one interval. Agents publish one every 5 seconds on `ts.flow.<node>.report` and on `ts.stat.<node>`. After a
 * few minutes, managers serve them merged into intervals of up to a minute.
 */
export interface NodeReport {
  'nodeId': (string);
  'hostname': (string);
  /**
   * The start and end of the report's interval, by the node's clock.
   */
  'startMs': (number);
  'endMs': (number);
  /**
   * Identifies the agent's process. It changes when the agent restarts.
   */
  'runId': (string);
  /**
   * The report's sequence number, which counts from 1 for each `run_id` and bus subject. A merged report has the number of its last part.
   */
  'sequence': (number);
  /**
   * The sequence number of the oldest report that the agent can still resend.
   */
  'oldestSequence': (number);
  /**
   * The number of earlier reports that the agent had to discard before this manager received them.
   */
  'droppedReports': (number);
  'flows': (_tallship_v1_Flow)[];
  'dnsFailures': (_tallship_v1_DnsFailure)[];
  /**
   * The paths to other nodes that have been measured. A merged report keeps all unhealthy paths and at most 16 healthy ones.
   */
  'paths': (_tallship_v1_PathSample)[];
  /**
   * Connections, flows and lookups that were not recorded because a table was full.
   */
  'droppedRecords': (number);
  /**
   * Why this node records no flows, or not all of them.
   */
  'flowWarning': (string);
  /**
   * The node's resource usage. It and `containers` are set only in reports on the subject `ts.stat.<node>`.
   */
  'stats'?: (_tallship_v1_NodeStats);
  'containers': (_tallship_v1_ContainerStats)[];
  /**
   * The request statistics of each service that got requests. Only ingress nodes report them.
   */
  'requests': (_tallship_v1_RequestStats)[];
  /**
   * The latest result of the node's own checks. It is set only in reports on the subject `ts.flow.<node>.report`.
   */
  'audit'?: (_tallship_v1_NodeAudit);
  /**
   * It is set only in reports on the subject `ts.flow.<node>.report`.
   */
  'silentDnsServers': (_tallship_v1_SilentDnsServers)[];
}
