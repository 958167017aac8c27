// @ts-nocheck
// Original file: telemetry.proto

import type { CrowdedTableInput as _tallship_v1_CrowdedTableInput, CrowdedTable as _tallship_v1_CrowdedTable } from '../../tallship/v1/CrowdedTable.ts';
import type { ClosedPortsInput as _tallship_v1_ClosedPortsInput, ClosedPorts as _tallship_v1_ClosedPorts } from '../../tallship/v1/ClosedPorts.ts';
import type { ProxyProbeInput as _tallship_v1_ProxyProbeInput, ProxyProbe as _tallship_v1_ProxyProbe } from '../../tallship/v1/ProxyProbe.ts';
import type { HostFindingInput as _tallship_v1_HostFindingInput, HostFinding as _tallship_v1_HostFinding } from '../../tallship/v1/HostFinding.ts';
import type { PortProbeInput as _tallship_v1_PortProbeInput, PortProbe as _tallship_v1_PortProbe } from '../../tallship/v1/PortProbe.ts';
import type { DockerCopyInput as _tallship_v1_DockerCopyInput, DockerCopy as _tallship_v1_DockerCopy } from '../../tallship/v1/DockerCopy.ts';

/**
 * What an agent found when it last checked its host.
 */
export interface NodeAuditInput {
  /**
   * The faults of the node's network, such as drift, duplicate addresses and stale conntrack entries, in the words of `network check`.
   */
  'networkFaults'?: (string)[];
  /**
   * The kernel tables that are nearly full.
   */
  'tables'?: (_tallship_v1_CrowdedTableInput)[];
  /**
   * The containers that do not listen on a published TCP port, at most one for each service.
   */
  'closedPorts'?: (_tallship_v1_ClosedPortsInput)[];
  /**
   * The results of connecting to another node's proxy ports. Only nodes that run a proxy report them.
   */
  'proxyProbes'?: (_tallship_v1_ProxyProbeInput)[];
  /**
   * Why a check could not run.
   */
  'error'?: (string);
  /**
   * What the checks of `doctor` have found on the host twice in a row.
   */
  'hostFindings'?: (_tallship_v1_HostFindingInput)[];
  /**
   * The results of connecting to the published TCP ports of the node itself and of one other node.
   */
  'portProbes'?: (_tallship_v1_PortProbeInput)[];
  'dockerCopies'?: (_tallship_v1_DockerCopyInput)[];
}

/**
 * What an agent found when it last checked its host.
 */
export interface NodeAudit {
  /**
   * The faults of the node's network, such as drift, duplicate addresses and stale conntrack entries, in the words of `network check`.
   */
  'networkFaults': (string)[];
  /**
   * The kernel tables that are nearly full.
   */
  'tables': (_tallship_v1_CrowdedTable)[];
  /**
   * The containers that do not listen on a published TCP port, at most one for each service.
   */
  'closedPorts': (_tallship_v1_ClosedPorts)[];
  /**
   * The results of connecting to another node's proxy ports. Only nodes that run a proxy report them.
   */
  'proxyProbes': (_tallship_v1_ProxyProbe)[];
  /**
   * Why a check could not run.
   */
  'error': (string);
  /**
   * What the checks of `doctor` have found on the host twice in a row.
   */
  'hostFindings': (_tallship_v1_HostFinding)[];
  /**
   * The results of connecting to the published TCP ports of the node itself and of one other node.
   */
  'portProbes': (_tallship_v1_PortProbe)[];
  'dockerCopies': (_tallship_v1_DockerCopy)[];
}
