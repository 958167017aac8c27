// @ts-nocheck
// Original file: dispatcher.proto

import type { WelcomeInput as _tallship_v1_WelcomeInput, Welcome as _tallship_v1_Welcome } from '../../tallship/v1/Welcome.ts';
import type { AssignmentsInput as _tallship_v1_AssignmentsInput, Assignments as _tallship_v1_Assignments } from '../../tallship/v1/Assignments.ts';
import type { HeartbeatAnswerInput as _tallship_v1_HeartbeatAnswerInput, HeartbeatAnswer as _tallship_v1_HeartbeatAnswer } from '../../tallship/v1/HeartbeatAnswer.ts';
import type { TunnelRequestInput as _tallship_v1_TunnelRequestInput, TunnelRequest as _tallship_v1_TunnelRequest } from '../../tallship/v1/TunnelRequest.ts';
import type { NodeInput as _tallship_v1_NodeInput, Node as _tallship_v1_Node } from '../../tallship/v1/Node.ts';
import type { AttachmentResultsInput as _tallship_v1_AttachmentResultsInput, AttachmentResults as _tallship_v1_AttachmentResults } from '../../tallship/v1/AttachmentResults.ts';
import type { ExtendedBridgesInput as _tallship_v1_ExtendedBridgesInput, ExtendedBridges as _tallship_v1_ExtendedBridges } from '../../tallship/v1/ExtendedBridges.ts';
import type { HistoryPositionInput as _tallship_v1_HistoryPositionInput, HistoryPosition as _tallship_v1_HistoryPosition } from '../../tallship/v1/HistoryPosition.ts';
import type { ContentCommandInput as _tallship_v1_ContentCommandInput, ContentCommand as _tallship_v1_ContentCommand } from '../../tallship/v1/ContentCommand.ts';
import type { Long } from '@grpc/proto-loader';

export interface ManagerMessageInput {
  'welcome'?: (_tallship_v1_WelcomeInput);
  'assignments'?: (_tallship_v1_AssignmentsInput);
  'heartbeat'?: (_tallship_v1_HeartbeatAnswerInput);
  'tunnel'?: (_tallship_v1_TunnelRequestInput);
  /**
   * The agent's own node object, with its role, labels and availability. It is sent whenever it changes.
   */
  'node'?: (_tallship_v1_NodeInput);
  /**
   * Managers to dial when this session ends, `host:port`.
   */
  'managers'?: (string)[];
  /**
   * When the leader is lost, the agent waits a random fraction of this time before it dials the next manager. It is sent when it changes,
   * and is initially 0.
   */
  'reconnectSpreadMs'?: (number);
  /**
   * A new heartbeat period, which replaces the one in `Welcome`.
   */
  'heartbeatPeriodMs'?: (number);
  /**
   * Asks the agent to save this generation of its HostClaim.
   */
  'generation'?: (number | string | Long);
  'attachments'?: (_tallship_v1_AttachmentResultsInput);
  /**
   * The complete list of overlays that extend bridge networks. It is sent when it changes, and is empty at the start of a session.
   */
  'bridges'?: (_tallship_v1_ExtendedBridgesInput);
  /**
   * Asks the agent to save this sequence number of its HostClaim.
   */
  'claimSequence'?: (number | string | Long);
  /**
   * Tells the agent to call FloatingLeases.Renew from now on, until a response lists no address.
   */
  'hasFloatingIps'?: (boolean);
  /**
   * The stacks of `Cluster.delegated`, whose data a deployer may have filled with symbolic links. They are sent when they change.
   */
  'delegatedStacks'?: (string)[];
  /**
   * Every node's directory for project files, in each of which a deployer may bind paths of its stacks. Sent with `delegated_stacks`.
   */
  'projectsDirectories'?: (string)[];
  /**
   * The leader's position. It comes with the welcome and with every command for this node, but not with feeds or heartbeat responses.
   */
  'position'?: (_tallship_v1_HistoryPositionInput);
  'content'?: (_tallship_v1_ContentCommandInput);
}

export interface ManagerMessage {
  'welcome'?: (_tallship_v1_Welcome);
  'assignments'?: (_tallship_v1_Assignments);
  'heartbeat'?: (_tallship_v1_HeartbeatAnswer);
  'tunnel'?: (_tallship_v1_TunnelRequest);
  /**
   * The agent's own node object, with its role, labels and availability. It is sent whenever it changes.
   */
  'node'?: (_tallship_v1_Node);
  /**
   * Managers to dial when this session ends, `host:port`.
   */
  'managers': (string)[];
  /**
   * When the leader is lost, the agent waits a random fraction of this time before it dials the next manager. It is sent when it changes,
   * and is initially 0.
   */
  'reconnectSpreadMs'?: (number);
  /**
   * A new heartbeat period, which replaces the one in `Welcome`.
   */
  'heartbeatPeriodMs'?: (number);
  /**
   * Asks the agent to save this generation of its HostClaim.
   */
  'generation'?: (number);
  'attachments'?: (_tallship_v1_AttachmentResults);
  /**
   * The complete list of overlays that extend bridge networks. It is sent when it changes, and is empty at the start of a session.
   */
  'bridges'?: (_tallship_v1_ExtendedBridges);
  /**
   * Asks the agent to save this sequence number of its HostClaim.
   */
  'claimSequence'?: (number);
  /**
   * Tells the agent to call FloatingLeases.Renew from now on, until a response lists no address.
   */
  'hasFloatingIps'?: (boolean);
  /**
   * The stacks of `Cluster.delegated`, whose data a deployer may have filled with symbolic links. They are sent when they change.
   */
  'delegatedStacks': (string)[];
  /**
   * Every node's directory for project files, in each of which a deployer may bind paths of its stacks. Sent with `delegated_stacks`.
   */
  'projectsDirectories': (string)[];
  /**
   * The leader's position. It comes with the welcome and with every command for this node, but not with feeds or heartbeat responses.
   */
  'position'?: (_tallship_v1_HistoryPosition);
  'content'?: (_tallship_v1_ContentCommand);
}
