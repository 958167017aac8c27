// @ts-nocheck
// Original file: objects.proto

import type { NodeSpecInput as _tallship_v1_NodeSpecInput, NodeSpec as _tallship_v1_NodeSpec } from '../../tallship/v1/NodeSpec.ts';
import type { NodeDescriptionInput as _tallship_v1_NodeDescriptionInput, NodeDescription as _tallship_v1_NodeDescription } from '../../tallship/v1/NodeDescription.ts';
import type { NodeStatusInput as _tallship_v1_NodeStatusInput, NodeStatus as _tallship_v1_NodeStatus } from '../../tallship/v1/NodeStatus.ts';
import type { ManagerStatusInput as _tallship_v1_ManagerStatusInput, ManagerStatus as _tallship_v1_ManagerStatus } from '../../tallship/v1/ManagerStatus.ts';
import type { NodeNetworkInput as _tallship_v1_NodeNetworkInput, NodeNetwork as _tallship_v1_NodeNetwork } from '../../tallship/v1/NodeNetwork.ts';
import type { StorageRequestInput as _tallship_v1_StorageRequestInput, StorageRequest as _tallship_v1_StorageRequest } from '../../tallship/v1/StorageRequest.ts';
import type { HostClaimInput as _tallship_v1_HostClaimInput, HostClaim as _tallship_v1_HostClaim } from '../../tallship/v1/HostClaim.ts';
import type { Long } from '@grpc/proto-loader';

export interface NodeInput {
  'id'?: (string);
  'version'?: (number | string | Long);
  'createdAtMs'?: (number | string | Long);
  'updatedAtMs'?: (number | string | Long);
  'spec'?: (_tallship_v1_NodeSpecInput);
  'description'?: (_tallship_v1_NodeDescriptionInput);
  'status'?: (_tallship_v1_NodeStatusInput);
  /**
   * The node's status as a manager. It is set only while the node is a member of Raft.
   */
  'manager'?: (_tallship_v1_ManagerStatusInput);
  'network'?: (_tallship_v1_NodeNetworkInput);
  /**
   * True if the node is to leave Raft even at the cost of quorum. This is stored because a later leader may have to complete the removal.
   */
  'demotedByForce'?: (boolean);
  /**
   * The leader's storage request, set in the node object that the agent receives. From format version 3 on, it is stored in NodeStorage.
   */
  'storageRequest'?: (_tallship_v1_StorageRequestInput);
  /**
   * The Raft ID that the node had when it was last demoted. That member leaves Raft, and the agent discards its state, even if the node
   * has been promoted again since.
   */
  'retiredRaftId'?: (number | string | Long);
  /**
   * Digest of the root certificates that the node should trust. Absent until its first root rotation.
   */
  'desiredTrustDigest'?: (string);
  /**
   * Identifies the host that currently has this node's identity. Only the dispatcher writes it.
   */
  'host'?: (_tallship_v1_HostClaimInput);
  /**
   * When the host last reconnected after a reboot that it had not announced, as after a power cut. Only the dispatcher writes it.
   */
  'unannouncedRebootAtMs'?: (number | string | Long);
}

export interface Node {
  'id': (string);
  'version': (number);
  'createdAtMs': (number);
  'updatedAtMs': (number);
  'spec': (_tallship_v1_NodeSpec);
  'description': (_tallship_v1_NodeDescription);
  'status': (_tallship_v1_NodeStatus);
  /**
   * The node's status as a manager. It is set only while the node is a member of Raft.
   */
  'manager'?: (_tallship_v1_ManagerStatus);
  'network': (_tallship_v1_NodeNetwork);
  /**
   * True if the node is to leave Raft even at the cost of quorum. This is stored because a later leader may have to complete the removal.
   */
  'demotedByForce': (boolean);
  /**
   * The leader's storage request, set in the node object that the agent receives. From format version 3 on, it is stored in NodeStorage.
   */
  'storageRequest'?: (_tallship_v1_StorageRequest);
  /**
   * The Raft ID that the node had when it was last demoted. That member leaves Raft, and the agent discards its state, even if the node
   * has been promoted again since.
   */
  'retiredRaftId'?: (number);
  /**
   * Digest of the root certificates that the node should trust. Absent until its first root rotation.
   */
  'desiredTrustDigest'?: (string);
  /**
   * Identifies the host that currently has this node's identity. Only the dispatcher writes it.
   */
  'host'?: (_tallship_v1_HostClaim);
  /**
   * When the host last reconnected after a reboot that it had not announced, as after a power cut. Only the dispatcher writes it.
   */
  'unannouncedRebootAtMs'?: (number);
}
