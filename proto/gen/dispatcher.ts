// @ts-nocheck
import type * as grpc from '@grpc/grpc-js';
import type { EnumTypeDefinition, MessageTypeDefinition } from '@grpc/proto-loader';

import type { AddressPoolInput as _tallship_v1_AddressPoolInput, AddressPool as _tallship_v1_AddressPool } from './tallship/v1/AddressPool.ts';
import type { AgentMessageInput as _tallship_v1_AgentMessageInput, AgentMessage as _tallship_v1_AgentMessage } from './tallship/v1/AgentMessage.ts';
import type { AssignmentsInput as _tallship_v1_AssignmentsInput, Assignments as _tallship_v1_Assignments } from './tallship/v1/Assignments.ts';
import type { CertificateAuthorityClient as _tallship_v1_CertificateAuthorityClient, CertificateAuthorityDefinition as _tallship_v1_CertificateAuthorityDefinition } from './tallship/v1/CertificateAuthority.ts';
import type { CgroupLimitsInput as _tallship_v1_CgroupLimitsInput, CgroupLimits as _tallship_v1_CgroupLimits } from './tallship/v1/CgroupLimits.ts';
import type { ClientCredentialInput as _tallship_v1_ClientCredentialInput, ClientCredential as _tallship_v1_ClientCredential } from './tallship/v1/ClientCredential.ts';
import type { ClusterInput as _tallship_v1_ClusterInput, Cluster as _tallship_v1_Cluster } from './tallship/v1/Cluster.ts';
import type { ClusterSpecInput as _tallship_v1_ClusterSpecInput, ClusterSpec as _tallship_v1_ClusterSpec } from './tallship/v1/ClusterSpec.ts';
import type { ConfigInput as _tallship_v1_ConfigInput, Config as _tallship_v1_Config } from './tallship/v1/Config.ts';
import type { ContainerSpecInput as _tallship_v1_ContainerSpecInput, ContainerSpec as _tallship_v1_ContainerSpec } from './tallship/v1/ContainerSpec.ts';
import type { ContentCommandInput as _tallship_v1_ContentCommandInput, ContentCommand as _tallship_v1_ContentCommand } from './tallship/v1/ContentCommand.ts';
import type { ContentReportInput as _tallship_v1_ContentReportInput, ContentReport as _tallship_v1_ContentReport } from './tallship/v1/ContentReport.ts';
import type { CredentialInput as _tallship_v1_CredentialInput, Credential as _tallship_v1_Credential } from './tallship/v1/Credential.ts';
import type { DataRotationInput as _tallship_v1_DataRotationInput, DataRotation as _tallship_v1_DataRotation } from './tallship/v1/DataRotation.ts';
import type { DataSpecInput as _tallship_v1_DataSpecInput, DataSpec as _tallship_v1_DataSpec } from './tallship/v1/DataSpec.ts';
import type { DeviceRateInput as _tallship_v1_DeviceRateInput, DeviceRate as _tallship_v1_DeviceRate } from './tallship/v1/DeviceRate.ts';
import type { DeviceWeightInput as _tallship_v1_DeviceWeightInput, DeviceWeight as _tallship_v1_DeviceWeight } from './tallship/v1/DeviceWeight.ts';
import type { DispatcherClient as _tallship_v1_DispatcherClient, DispatcherDefinition as _tallship_v1_DispatcherDefinition } from './tallship/v1/Dispatcher.ts';
import type { DnsConfigInput as _tallship_v1_DnsConfigInput, DnsConfig as _tallship_v1_DnsConfig } from './tallship/v1/DnsConfig.ts';
import type { EndpointInput as _tallship_v1_EndpointInput, Endpoint as _tallship_v1_Endpoint } from './tallship/v1/Endpoint.ts';
import type { FeedDigestsInput as _tallship_v1_FeedDigestsInput, FeedDigests as _tallship_v1_FeedDigests } from './tallship/v1/FeedDigests.ts';
import type { FeedPageInput as _tallship_v1_FeedPageInput, FeedPage as _tallship_v1_FeedPage } from './tallship/v1/FeedPage.ts';
import type { FeedUpdateInput as _tallship_v1_FeedUpdateInput, FeedUpdate as _tallship_v1_FeedUpdate } from './tallship/v1/FeedUpdate.ts';
import type { FetchContentRequestInput as _tallship_v1_FetchContentRequestInput, FetchContentRequest as _tallship_v1_FetchContentRequest } from './tallship/v1/FetchContentRequest.ts';
import type { FileReferenceInput as _tallship_v1_FileReferenceInput, FileReference as _tallship_v1_FileReference } from './tallship/v1/FileReference.ts';
import type { GenericResourceInput as _tallship_v1_GenericResourceInput, GenericResource as _tallship_v1_GenericResource } from './tallship/v1/GenericResource.ts';
import type { GetKeySettingsRequestInput as _tallship_v1_GetKeySettingsRequestInput, GetKeySettingsRequest as _tallship_v1_GetKeySettingsRequest } from './tallship/v1/GetKeySettingsRequest.ts';
import type { GetRootRequestInput as _tallship_v1_GetRootRequestInput, GetRootRequest as _tallship_v1_GetRootRequest } from './tallship/v1/GetRootRequest.ts';
import type { HealthCheckInput as _tallship_v1_HealthCheckInput, HealthCheck as _tallship_v1_HealthCheck } from './tallship/v1/HealthCheck.ts';
import type { HeartbeatInput as _tallship_v1_HeartbeatInput, Heartbeat as _tallship_v1_Heartbeat } from './tallship/v1/Heartbeat.ts';
import type { HeartbeatAnswerInput as _tallship_v1_HeartbeatAnswerInput, HeartbeatAnswer as _tallship_v1_HeartbeatAnswer } from './tallship/v1/HeartbeatAnswer.ts';
import type { HelloInput as _tallship_v1_HelloInput, Hello as _tallship_v1_Hello } from './tallship/v1/Hello.ts';
import type { HookInput as _tallship_v1_HookInput, Hook as _tallship_v1_Hook } from './tallship/v1/Hook.ts';
import type { ImageRetentionClient as _tallship_v1_ImageRetentionClient, ImageRetentionDefinition as _tallship_v1_ImageRetentionDefinition } from './tallship/v1/ImageRetention.ts';
import type { IssueRequestInput as _tallship_v1_IssueRequestInput, IssueRequest as _tallship_v1_IssueRequest } from './tallship/v1/IssueRequest.ts';
import type { IssuedCertificateInput as _tallship_v1_IssuedCertificateInput, IssuedCertificate as _tallship_v1_IssuedCertificate } from './tallship/v1/IssuedCertificate.ts';
import type { KeyAndCertificateInput as _tallship_v1_KeyAndCertificateInput, KeyAndCertificate as _tallship_v1_KeyAndCertificate } from './tallship/v1/KeyAndCertificate.ts';
import type { KeySettingsInput as _tallship_v1_KeySettingsInput, KeySettings as _tallship_v1_KeySettings } from './tallship/v1/KeySettings.ts';
import type { LeaseInput as _tallship_v1_LeaseInput, Lease as _tallship_v1_Lease } from './tallship/v1/Lease.ts';
import type { LeaseRequestInput as _tallship_v1_LeaseRequestInput, LeaseRequest as _tallship_v1_LeaseRequest } from './tallship/v1/LeaseRequest.ts';
import type { LeaveAnswerInput as _tallship_v1_LeaveAnswerInput, LeaveAnswer as _tallship_v1_LeaveAnswer } from './tallship/v1/LeaveAnswer.ts';
import type { LeaveRequestInput as _tallship_v1_LeaveRequestInput, LeaveRequest as _tallship_v1_LeaveRequest } from './tallship/v1/LeaveRequest.ts';
import type { ListStackRevisionsRequestInput as _tallship_v1_ListStackRevisionsRequestInput, ListStackRevisionsRequest as _tallship_v1_ListStackRevisionsRequest } from './tallship/v1/ListStackRevisionsRequest.ts';
import type { ListVolumesRequestInput as _tallship_v1_ListVolumesRequestInput, ListVolumesRequest as _tallship_v1_ListVolumesRequest } from './tallship/v1/ListVolumesRequest.ts';
import type { LogDriverInput as _tallship_v1_LogDriverInput, LogDriver as _tallship_v1_LogDriver } from './tallship/v1/LogDriver.ts';
import type { ManagerMessageInput as _tallship_v1_ManagerMessageInput, ManagerMessage as _tallship_v1_ManagerMessage } from './tallship/v1/ManagerMessage.ts';
import type { ManagerStatusInput as _tallship_v1_ManagerStatusInput, ManagerStatus as _tallship_v1_ManagerStatus } from './tallship/v1/ManagerStatus.ts';
import type { MountInput as _tallship_v1_MountInput, Mount as _tallship_v1_Mount } from './tallship/v1/Mount.ts';
import type { MoveVolumeRequestInput as _tallship_v1_MoveVolumeRequestInput, MoveVolumeRequest as _tallship_v1_MoveVolumeRequest } from './tallship/v1/MoveVolumeRequest.ts';
import type { NetworkInput as _tallship_v1_NetworkInput, Network as _tallship_v1_Network } from './tallship/v1/Network.ts';
import type { NetworkEndpointInput as _tallship_v1_NetworkEndpointInput, NetworkEndpoint as _tallship_v1_NetworkEndpoint } from './tallship/v1/NetworkEndpoint.ts';
import type { NetworkServiceInput as _tallship_v1_NetworkServiceInput, NetworkService as _tallship_v1_NetworkService } from './tallship/v1/NetworkService.ts';
import type { NetworkSpecInput as _tallship_v1_NetworkSpecInput, NetworkSpec as _tallship_v1_NetworkSpec } from './tallship/v1/NetworkSpec.ts';
import type { NetworkStateInput as _tallship_v1_NetworkStateInput, NetworkState as _tallship_v1_NetworkState } from './tallship/v1/NetworkState.ts';
import type { NetworkStateRequestInput as _tallship_v1_NetworkStateRequestInput, NetworkStateRequest as _tallship_v1_NetworkStateRequest } from './tallship/v1/NetworkStateRequest.ts';
import type { NetworkVersionInput as _tallship_v1_NetworkVersionInput, NetworkVersion as _tallship_v1_NetworkVersion } from './tallship/v1/NetworkVersion.ts';
import type { NetworkWishInput as _tallship_v1_NetworkWishInput, NetworkWish as _tallship_v1_NetworkWish } from './tallship/v1/NetworkWish.ts';
import type { NodeInput as _tallship_v1_NodeInput, Node as _tallship_v1_Node } from './tallship/v1/Node.ts';
import type { NodeAddressInput as _tallship_v1_NodeAddressInput, NodeAddress as _tallship_v1_NodeAddress } from './tallship/v1/NodeAddress.ts';
import type { NodeDescriptionInput as _tallship_v1_NodeDescriptionInput, NodeDescription as _tallship_v1_NodeDescription } from './tallship/v1/NodeDescription.ts';
import type { NodeEncryptionInput as _tallship_v1_NodeEncryptionInput, NodeEncryption as _tallship_v1_NodeEncryption } from './tallship/v1/NodeEncryption.ts';
import type { NodeNetworkInput as _tallship_v1_NodeNetworkInput, NodeNetwork as _tallship_v1_NodeNetwork } from './tallship/v1/NodeNetwork.ts';
import type { NodeSpecInput as _tallship_v1_NodeSpecInput, NodeSpec as _tallship_v1_NodeSpec } from './tallship/v1/NodeSpec.ts';
import type { NodeStatusInput as _tallship_v1_NodeStatusInput, NodeStatus as _tallship_v1_NodeStatus } from './tallship/v1/NodeStatus.ts';
import type { NodeTrustInput as _tallship_v1_NodeTrustInput, NodeTrust as _tallship_v1_NodeTrust } from './tallship/v1/NodeTrust.ts';
import type { ObjectInput as _tallship_v1_ObjectInput, Object as _tallship_v1_Object } from './tallship/v1/Object.ts';
import type { PlacementInput as _tallship_v1_PlacementInput, Placement as _tallship_v1_Placement } from './tallship/v1/Placement.ts';
import type { PlanVolumesRequestInput as _tallship_v1_PlanVolumesRequestInput, PlanVolumesRequest as _tallship_v1_PlanVolumesRequest } from './tallship/v1/PlanVolumesRequest.ts';
import type { PlannedVolumeInput as _tallship_v1_PlannedVolumeInput, PlannedVolume as _tallship_v1_PlannedVolume } from './tallship/v1/PlannedVolume.ts';
import type { PlatformInput as _tallship_v1_PlatformInput, Platform as _tallship_v1_Platform } from './tallship/v1/Platform.ts';
import type { ProjectSourceInput as _tallship_v1_ProjectSourceInput, ProjectSource as _tallship_v1_ProjectSource } from './tallship/v1/ProjectSource.ts';
import type { PublishedPortInput as _tallship_v1_PublishedPortInput, PublishedPort as _tallship_v1_PublishedPort } from './tallship/v1/PublishedPort.ts';
import type { PublishedServiceInput as _tallship_v1_PublishedServiceInput, PublishedService as _tallship_v1_PublishedService } from './tallship/v1/PublishedService.ts';
import type { PublishedServicesInput as _tallship_v1_PublishedServicesInput, PublishedServices as _tallship_v1_PublishedServices } from './tallship/v1/PublishedServices.ts';
import type { RecordStackRevisionRequestInput as _tallship_v1_RecordStackRevisionRequestInput, RecordStackRevisionRequest as _tallship_v1_RecordStackRevisionRequest } from './tallship/v1/RecordStackRevisionRequest.ts';
import type { ReloadStatusInput as _tallship_v1_ReloadStatusInput, ReloadStatus as _tallship_v1_ReloadStatus } from './tallship/v1/ReloadStatus.ts';
import type { ReplicateContentRequestInput as _tallship_v1_ReplicateContentRequestInput, ReplicateContentRequest as _tallship_v1_ReplicateContentRequest } from './tallship/v1/ReplicateContentRequest.ts';
import type { ReplicationStatusInput as _tallship_v1_ReplicationStatusInput, ReplicationStatus as _tallship_v1_ReplicationStatus } from './tallship/v1/ReplicationStatus.ts';
import type { ResourcesInput as _tallship_v1_ResourcesInput, Resources as _tallship_v1_Resources } from './tallship/v1/Resources.ts';
import type { RestartPolicyInput as _tallship_v1_RestartPolicyInput, RestartPolicy as _tallship_v1_RestartPolicy } from './tallship/v1/RestartPolicy.ts';
import type { RestoreStackRevisionRequestInput as _tallship_v1_RestoreStackRevisionRequestInput, RestoreStackRevisionRequest as _tallship_v1_RestoreStackRevisionRequest } from './tallship/v1/RestoreStackRevisionRequest.ts';
import type { RestoreStackRevisionResponseInput as _tallship_v1_RestoreStackRevisionResponseInput, RestoreStackRevisionResponse as _tallship_v1_RestoreStackRevisionResponse } from './tallship/v1/RestoreStackRevisionResponse.ts';
import type { RetainedImagesInput as _tallship_v1_RetainedImagesInput, RetainedImages as _tallship_v1_RetainedImages } from './tallship/v1/RetainedImages.ts';
import type { RetainedImagesRequestInput as _tallship_v1_RetainedImagesRequestInput, RetainedImagesRequest as _tallship_v1_RetainedImagesRequest } from './tallship/v1/RetainedImagesRequest.ts';
import type { RevisionInput as _tallship_v1_RevisionInput, Revision as _tallship_v1_Revision } from './tallship/v1/Revision.ts';
import type { RootCertificateInput as _tallship_v1_RootCertificateInput, RootCertificate as _tallship_v1_RootCertificate } from './tallship/v1/RootCertificate.ts';
import type { RootHistoryInput as _tallship_v1_RootHistoryInput, RootHistory as _tallship_v1_RootHistory } from './tallship/v1/RootHistory.ts';
import type { RootRotationInput as _tallship_v1_RootRotationInput, RootRotation as _tallship_v1_RootRotation } from './tallship/v1/RootRotation.ts';
import type { RotateKeysRequestInput as _tallship_v1_RotateKeysRequestInput, RotateKeysRequest as _tallship_v1_RotateKeysRequest } from './tallship/v1/RotateKeysRequest.ts';
import type { RotateKeysResponseInput as _tallship_v1_RotateKeysResponseInput, RotateKeysResponse as _tallship_v1_RotateKeysResponse } from './tallship/v1/RotateKeysResponse.ts';
import type { SecretInput as _tallship_v1_SecretInput, Secret as _tallship_v1_Secret } from './tallship/v1/Secret.ts';
import type { ServiceInput as _tallship_v1_ServiceInput, Service as _tallship_v1_Service } from './tallship/v1/Service.ts';
import type { ServiceSpecInput as _tallship_v1_ServiceSpecInput, ServiceSpec as _tallship_v1_ServiceSpec } from './tallship/v1/ServiceSpec.ts';
import type { StackHistoryInput as _tallship_v1_StackHistoryInput, StackHistory as _tallship_v1_StackHistory } from './tallship/v1/StackHistory.ts';
import type { StackRevisionInput as _tallship_v1_StackRevisionInput, StackRevision as _tallship_v1_StackRevision } from './tallship/v1/StackRevision.ts';
import type { StateEncryptionClient as _tallship_v1_StateEncryptionClient, StateEncryptionDefinition as _tallship_v1_StateEncryptionDefinition } from './tallship/v1/StateEncryption.ts';
import type { StorageEntryInput as _tallship_v1_StorageEntryInput, StorageEntry as _tallship_v1_StorageEntry } from './tallship/v1/StorageEntry.ts';
import type { StorageInventoryInput as _tallship_v1_StorageInventoryInput, StorageInventory as _tallship_v1_StorageInventory } from './tallship/v1/StorageInventory.ts';
import type { StorageRequestInput as _tallship_v1_StorageRequestInput, StorageRequest as _tallship_v1_StorageRequest } from './tallship/v1/StorageRequest.ts';
import type { StoredKeySettingsInput as _tallship_v1_StoredKeySettingsInput, StoredKeySettings as _tallship_v1_StoredKeySettings } from './tallship/v1/StoredKeySettings.ts';
import type { SubnetInput as _tallship_v1_SubnetInput, Subnet as _tallship_v1_Subnet } from './tallship/v1/Subnet.ts';
import type { TaskInput as _tallship_v1_TaskInput, Task as _tallship_v1_Task } from './tallship/v1/Task.ts';
import type { TaskCountsInput as _tallship_v1_TaskCountsInput, TaskCounts as _tallship_v1_TaskCounts } from './tallship/v1/TaskCounts.ts';
import type { TaskReloadInput as _tallship_v1_TaskReloadInput, TaskReload as _tallship_v1_TaskReload } from './tallship/v1/TaskReload.ts';
import type { TaskReportInput as _tallship_v1_TaskReportInput, TaskReport as _tallship_v1_TaskReport } from './tallship/v1/TaskReport.ts';
import type { TaskSpecInput as _tallship_v1_TaskSpecInput, TaskSpec as _tallship_v1_TaskSpec } from './tallship/v1/TaskSpec.ts';
import type { TaskStatusInput as _tallship_v1_TaskStatusInput, TaskStatus as _tallship_v1_TaskStatus } from './tallship/v1/TaskStatus.ts';
import type { TaskStorageInput as _tallship_v1_TaskStorageInput, TaskStorage as _tallship_v1_TaskStorage } from './tallship/v1/TaskStorage.ts';
import type { TrustUpdateInput as _tallship_v1_TrustUpdateInput, TrustUpdate as _tallship_v1_TrustUpdate } from './tallship/v1/TrustUpdate.ts';
import type { TunnelFrameInput as _tallship_v1_TunnelFrameInput, TunnelFrame as _tallship_v1_TunnelFrame } from './tallship/v1/TunnelFrame.ts';
import type { TunnelRequestInput as _tallship_v1_TunnelRequestInput, TunnelRequest as _tallship_v1_TunnelRequest } from './tallship/v1/TunnelRequest.ts';
import type { TunnelTargetInput as _tallship_v1_TunnelTargetInput, TunnelTarget as _tallship_v1_TunnelTarget } from './tallship/v1/TunnelTarget.ts';
import type { UlimitInput as _tallship_v1_UlimitInput, Ulimit as _tallship_v1_Ulimit } from './tallship/v1/Ulimit.ts';
import type { UpdatePolicyInput as _tallship_v1_UpdatePolicyInput, UpdatePolicy as _tallship_v1_UpdatePolicy } from './tallship/v1/UpdatePolicy.ts';
import type { UpdateStatusInput as _tallship_v1_UpdateStatusInput, UpdateStatus as _tallship_v1_UpdateStatus } from './tallship/v1/UpdateStatus.ts';
import type { UseDataKeyRequestInput as _tallship_v1_UseDataKeyRequestInput, UseDataKeyRequest as _tallship_v1_UseDataKeyRequest } from './tallship/v1/UseDataKeyRequest.ts';
import type { UseDataKeyResponseInput as _tallship_v1_UseDataKeyResponseInput, UseDataKeyResponse as _tallship_v1_UseDataKeyResponse } from './tallship/v1/UseDataKeyResponse.ts';
import type { VirtualAddressInput as _tallship_v1_VirtualAddressInput, VirtualAddress as _tallship_v1_VirtualAddress } from './tallship/v1/VirtualAddress.ts';
import type { VolumeCopyInput as _tallship_v1_VolumeCopyInput, VolumeCopy as _tallship_v1_VolumeCopy } from './tallship/v1/VolumeCopy.ts';
import type { VolumeCopyRequestInput as _tallship_v1_VolumeCopyRequestInput, VolumeCopyRequest as _tallship_v1_VolumeCopyRequest } from './tallship/v1/VolumeCopyRequest.ts';
import type { VolumeListInput as _tallship_v1_VolumeListInput, VolumeList as _tallship_v1_VolumeList } from './tallship/v1/VolumeList.ts';
import type { VolumeMoveStatusInput as _tallship_v1_VolumeMoveStatusInput, VolumeMoveStatus as _tallship_v1_VolumeMoveStatus } from './tallship/v1/VolumeMoveStatus.ts';
import type { VolumePlanInput as _tallship_v1_VolumePlanInput, VolumePlan as _tallship_v1_VolumePlan } from './tallship/v1/VolumePlan.ts';
import type { WelcomeInput as _tallship_v1_WelcomeInput, Welcome as _tallship_v1_Welcome } from './tallship/v1/Welcome.ts';

type SubtypeConstructor<Constructor extends new (...args: any) => any, Subtype> = {
  new(...args: ConstructorParameters<Constructor>): Subtype;
};

export interface ProtoGrpcType {
  tallship: {
    v1: {
      AddressPool: MessageTypeDefinition<_tallship_v1_AddressPoolInput, _tallship_v1_AddressPool>
      AgentMessage: MessageTypeDefinition<_tallship_v1_AgentMessageInput, _tallship_v1_AgentMessage>
      Assignments: MessageTypeDefinition<_tallship_v1_AssignmentsInput, _tallship_v1_Assignments>
      Availability: EnumTypeDefinition
      /**
       * Node identity. These calls need no client certificate: a join token or an earlier certificate authenticates them.
       */
      CertificateAuthority: SubtypeConstructor<typeof grpc.Client, _tallship_v1_CertificateAuthorityClient> & { service: _tallship_v1_CertificateAuthorityDefinition }
      CgroupLimits: MessageTypeDefinition<_tallship_v1_CgroupLimitsInput, _tallship_v1_CgroupLimits>
      ClientCredential: MessageTypeDefinition<_tallship_v1_ClientCredentialInput, _tallship_v1_ClientCredential>
      Cluster: MessageTypeDefinition<_tallship_v1_ClusterInput, _tallship_v1_Cluster>
      ClusterSpec: MessageTypeDefinition<_tallship_v1_ClusterSpecInput, _tallship_v1_ClusterSpec>
      Config: MessageTypeDefinition<_tallship_v1_ConfigInput, _tallship_v1_Config>
      ContainerSpec: MessageTypeDefinition<_tallship_v1_ContainerSpecInput, _tallship_v1_ContainerSpec>
      ContentCommand: MessageTypeDefinition<_tallship_v1_ContentCommandInput, _tallship_v1_ContentCommand>
      ContentReport: MessageTypeDefinition<_tallship_v1_ContentReportInput, _tallship_v1_ContentReport>
      Credential: MessageTypeDefinition<_tallship_v1_CredentialInput, _tallship_v1_Credential>
      DataRotation: MessageTypeDefinition<_tallship_v1_DataRotationInput, _tallship_v1_DataRotation>
      DataSpec: MessageTypeDefinition<_tallship_v1_DataSpecInput, _tallship_v1_DataSpec>
      DeviceRate: MessageTypeDefinition<_tallship_v1_DeviceRateInput, _tallship_v1_DeviceRate>
      DeviceWeight: MessageTypeDefinition<_tallship_v1_DeviceWeightInput, _tallship_v1_DeviceWeight>
      /**
       * Between agents and the leader. Only agents dial. A manager that does not lead answers `unavailable` with the metadata entry
       * `ts-leader: host:port`.
       */
      Dispatcher: SubtypeConstructor<typeof grpc.Client, _tallship_v1_DispatcherClient> & { service: _tallship_v1_DispatcherDefinition }
      DnsConfig: MessageTypeDefinition<_tallship_v1_DnsConfigInput, _tallship_v1_DnsConfig>
      Endpoint: MessageTypeDefinition<_tallship_v1_EndpointInput, _tallship_v1_Endpoint>
      EndpointMode: EnumTypeDefinition
      FailureAction: EnumTypeDefinition
      FeedDigests: MessageTypeDefinition<_tallship_v1_FeedDigestsInput, _tallship_v1_FeedDigests>
      FeedPage: MessageTypeDefinition<_tallship_v1_FeedPageInput, _tallship_v1_FeedPage>
      FeedUpdate: MessageTypeDefinition<_tallship_v1_FeedUpdateInput, _tallship_v1_FeedUpdate>
      FetchContentRequest: MessageTypeDefinition<_tallship_v1_FetchContentRequestInput, _tallship_v1_FetchContentRequest>
      FileReference: MessageTypeDefinition<_tallship_v1_FileReferenceInput, _tallship_v1_FileReference>
      GenericResource: MessageTypeDefinition<_tallship_v1_GenericResourceInput, _tallship_v1_GenericResource>
      GetKeySettingsRequest: MessageTypeDefinition<_tallship_v1_GetKeySettingsRequestInput, _tallship_v1_GetKeySettingsRequest>
      GetRootRequest: MessageTypeDefinition<_tallship_v1_GetRootRequestInput, _tallship_v1_GetRootRequest>
      HealthCheck: MessageTypeDefinition<_tallship_v1_HealthCheckInput, _tallship_v1_HealthCheck>
      Heartbeat: MessageTypeDefinition<_tallship_v1_HeartbeatInput, _tallship_v1_Heartbeat>
      HeartbeatAnswer: MessageTypeDefinition<_tallship_v1_HeartbeatAnswerInput, _tallship_v1_HeartbeatAnswer>
      Hello: MessageTypeDefinition<_tallship_v1_HelloInput, _tallship_v1_Hello>
      Hook: MessageTypeDefinition<_tallship_v1_HookInput, _tallship_v1_Hook>
      /**
       * Tells agents which images they must not collect. Any manager answers.
       */
      ImageRetention: SubtypeConstructor<typeof grpc.Client, _tallship_v1_ImageRetentionClient> & { service: _tallship_v1_ImageRetentionDefinition }
      IssueRequest: MessageTypeDefinition<_tallship_v1_IssueRequestInput, _tallship_v1_IssueRequest>
      IssuedCertificate: MessageTypeDefinition<_tallship_v1_IssuedCertificateInput, _tallship_v1_IssuedCertificate>
      KeyAndCertificate: MessageTypeDefinition<_tallship_v1_KeyAndCertificateInput, _tallship_v1_KeyAndCertificate>
      KeySettings: MessageTypeDefinition<_tallship_v1_KeySettingsInput, _tallship_v1_KeySettings>
      Kind: EnumTypeDefinition
      Lease: MessageTypeDefinition<_tallship_v1_LeaseInput, _tallship_v1_Lease>
      LeaseRequest: MessageTypeDefinition<_tallship_v1_LeaseRequestInput, _tallship_v1_LeaseRequest>
      LeaveAnswer: MessageTypeDefinition<_tallship_v1_LeaveAnswerInput, _tallship_v1_LeaveAnswer>
      LeaveRequest: MessageTypeDefinition<_tallship_v1_LeaveRequestInput, _tallship_v1_LeaveRequest>
      ListStackRevisionsRequest: MessageTypeDefinition<_tallship_v1_ListStackRevisionsRequestInput, _tallship_v1_ListStackRevisionsRequest>
      ListVolumesRequest: MessageTypeDefinition<_tallship_v1_ListVolumesRequestInput, _tallship_v1_ListVolumesRequest>
      LogDriver: MessageTypeDefinition<_tallship_v1_LogDriverInput, _tallship_v1_LogDriver>
      ManagerMessage: MessageTypeDefinition<_tallship_v1_ManagerMessageInput, _tallship_v1_ManagerMessage>
      ManagerStatus: MessageTypeDefinition<_tallship_v1_ManagerStatusInput, _tallship_v1_ManagerStatus>
      Mount: MessageTypeDefinition<_tallship_v1_MountInput, _tallship_v1_Mount>
      MountType: EnumTypeDefinition
      MoveVolumeRequest: MessageTypeDefinition<_tallship_v1_MoveVolumeRequestInput, _tallship_v1_MoveVolumeRequest>
      Network: MessageTypeDefinition<_tallship_v1_NetworkInput, _tallship_v1_Network>
      NetworkEndpoint: MessageTypeDefinition<_tallship_v1_NetworkEndpointInput, _tallship_v1_NetworkEndpoint>
      NetworkService: MessageTypeDefinition<_tallship_v1_NetworkServiceInput, _tallship_v1_NetworkService>
      NetworkSpec: MessageTypeDefinition<_tallship_v1_NetworkSpecInput, _tallship_v1_NetworkSpec>
      NetworkState: MessageTypeDefinition<_tallship_v1_NetworkStateInput, _tallship_v1_NetworkState>
      NetworkStateRequest: MessageTypeDefinition<_tallship_v1_NetworkStateRequestInput, _tallship_v1_NetworkStateRequest>
      NetworkVersion: MessageTypeDefinition<_tallship_v1_NetworkVersionInput, _tallship_v1_NetworkVersion>
      NetworkWish: MessageTypeDefinition<_tallship_v1_NetworkWishInput, _tallship_v1_NetworkWish>
      Node: MessageTypeDefinition<_tallship_v1_NodeInput, _tallship_v1_Node>
      NodeAddress: MessageTypeDefinition<_tallship_v1_NodeAddressInput, _tallship_v1_NodeAddress>
      NodeDescription: MessageTypeDefinition<_tallship_v1_NodeDescriptionInput, _tallship_v1_NodeDescription>
      NodeEncryption: MessageTypeDefinition<_tallship_v1_NodeEncryptionInput, _tallship_v1_NodeEncryption>
      NodeNetwork: MessageTypeDefinition<_tallship_v1_NodeNetworkInput, _tallship_v1_NodeNetwork>
      NodeRole: EnumTypeDefinition
      NodeSpec: MessageTypeDefinition<_tallship_v1_NodeSpecInput, _tallship_v1_NodeSpec>
      NodeState: EnumTypeDefinition
      NodeStatus: MessageTypeDefinition<_tallship_v1_NodeStatusInput, _tallship_v1_NodeStatus>
      NodeTrust: MessageTypeDefinition<_tallship_v1_NodeTrustInput, _tallship_v1_NodeTrust>
      Object: MessageTypeDefinition<_tallship_v1_ObjectInput, _tallship_v1_Object>
      Placement: MessageTypeDefinition<_tallship_v1_PlacementInput, _tallship_v1_Placement>
      PlanVolumesRequest: MessageTypeDefinition<_tallship_v1_PlanVolumesRequestInput, _tallship_v1_PlanVolumesRequest>
      PlannedVolume: MessageTypeDefinition<_tallship_v1_PlannedVolumeInput, _tallship_v1_PlannedVolume>
      Platform: MessageTypeDefinition<_tallship_v1_PlatformInput, _tallship_v1_Platform>
      ProjectSource: MessageTypeDefinition<_tallship_v1_ProjectSourceInput, _tallship_v1_ProjectSource>
      Protocol: EnumTypeDefinition
      PublishMode: EnumTypeDefinition
      PublishedPort: MessageTypeDefinition<_tallship_v1_PublishedPortInput, _tallship_v1_PublishedPort>
      PublishedService: MessageTypeDefinition<_tallship_v1_PublishedServiceInput, _tallship_v1_PublishedService>
      PublishedServices: MessageTypeDefinition<_tallship_v1_PublishedServicesInput, _tallship_v1_PublishedServices>
      Reachability: EnumTypeDefinition
      RecordStackRevisionRequest: MessageTypeDefinition<_tallship_v1_RecordStackRevisionRequestInput, _tallship_v1_RecordStackRevisionRequest>
      ReloadStatus: MessageTypeDefinition<_tallship_v1_ReloadStatusInput, _tallship_v1_ReloadStatus>
      ReplicateContentRequest: MessageTypeDefinition<_tallship_v1_ReplicateContentRequestInput, _tallship_v1_ReplicateContentRequest>
      ReplicationStatus: MessageTypeDefinition<_tallship_v1_ReplicationStatusInput, _tallship_v1_ReplicationStatus>
      Resources: MessageTypeDefinition<_tallship_v1_ResourcesInput, _tallship_v1_Resources>
      RestartCondition: EnumTypeDefinition
      RestartPolicy: MessageTypeDefinition<_tallship_v1_RestartPolicyInput, _tallship_v1_RestartPolicy>
      RestoreStackRevisionRequest: MessageTypeDefinition<_tallship_v1_RestoreStackRevisionRequestInput, _tallship_v1_RestoreStackRevisionRequest>
      RestoreStackRevisionResponse: MessageTypeDefinition<_tallship_v1_RestoreStackRevisionResponseInput, _tallship_v1_RestoreStackRevisionResponse>
      RetainedImages: MessageTypeDefinition<_tallship_v1_RetainedImagesInput, _tallship_v1_RetainedImages>
      RetainedImagesRequest: MessageTypeDefinition<_tallship_v1_RetainedImagesRequestInput, _tallship_v1_RetainedImagesRequest>
      Revision: MessageTypeDefinition<_tallship_v1_RevisionInput, _tallship_v1_Revision>
      RootCertificate: MessageTypeDefinition<_tallship_v1_RootCertificateInput, _tallship_v1_RootCertificate>
      RootHistory: MessageTypeDefinition<_tallship_v1_RootHistoryInput, _tallship_v1_RootHistory>
      RootRotation: MessageTypeDefinition<_tallship_v1_RootRotationInput, _tallship_v1_RootRotation>
      RotateKeysRequest: MessageTypeDefinition<_tallship_v1_RotateKeysRequestInput, _tallship_v1_RotateKeysRequest>
      RotateKeysResponse: MessageTypeDefinition<_tallship_v1_RotateKeysResponseInput, _tallship_v1_RotateKeysResponse>
      Secret: MessageTypeDefinition<_tallship_v1_SecretInput, _tallship_v1_Secret>
      Service: MessageTypeDefinition<_tallship_v1_ServiceInput, _tallship_v1_Service>
      ServiceMode: EnumTypeDefinition
      ServiceSpec: MessageTypeDefinition<_tallship_v1_ServiceSpecInput, _tallship_v1_ServiceSpec>
      StackHistory: MessageTypeDefinition<_tallship_v1_StackHistoryInput, _tallship_v1_StackHistory>
      StackRevision: MessageTypeDefinition<_tallship_v1_StackRevisionInput, _tallship_v1_StackRevision>
      /**
       * Encryption at rest. An agent holds its manager's data keys, and calls this service on the local socket.
       */
      StateEncryption: SubtypeConstructor<typeof grpc.Client, _tallship_v1_StateEncryptionClient> & { service: _tallship_v1_StateEncryptionDefinition }
      StorageEntry: MessageTypeDefinition<_tallship_v1_StorageEntryInput, _tallship_v1_StorageEntry>
      StorageInventory: MessageTypeDefinition<_tallship_v1_StorageInventoryInput, _tallship_v1_StorageInventory>
      StorageRequest: MessageTypeDefinition<_tallship_v1_StorageRequestInput, _tallship_v1_StorageRequest>
      StorageState: EnumTypeDefinition
      StoredKeySettings: MessageTypeDefinition<_tallship_v1_StoredKeySettingsInput, _tallship_v1_StoredKeySettings>
      Subnet: MessageTypeDefinition<_tallship_v1_SubnetInput, _tallship_v1_Subnet>
      Task: MessageTypeDefinition<_tallship_v1_TaskInput, _tallship_v1_Task>
      TaskCounts: MessageTypeDefinition<_tallship_v1_TaskCountsInput, _tallship_v1_TaskCounts>
      TaskReload: MessageTypeDefinition<_tallship_v1_TaskReloadInput, _tallship_v1_TaskReload>
      TaskReport: MessageTypeDefinition<_tallship_v1_TaskReportInput, _tallship_v1_TaskReport>
      TaskSpec: MessageTypeDefinition<_tallship_v1_TaskSpecInput, _tallship_v1_TaskSpec>
      TaskState: EnumTypeDefinition
      TaskStatus: MessageTypeDefinition<_tallship_v1_TaskStatusInput, _tallship_v1_TaskStatus>
      TaskStorage: MessageTypeDefinition<_tallship_v1_TaskStorageInput, _tallship_v1_TaskStorage>
      TrustUpdate: MessageTypeDefinition<_tallship_v1_TrustUpdateInput, _tallship_v1_TrustUpdate>
      TunnelFrame: MessageTypeDefinition<_tallship_v1_TunnelFrameInput, _tallship_v1_TunnelFrame>
      TunnelRequest: MessageTypeDefinition<_tallship_v1_TunnelRequestInput, _tallship_v1_TunnelRequest>
      TunnelTarget: MessageTypeDefinition<_tallship_v1_TunnelTargetInput, _tallship_v1_TunnelTarget>
      Ulimit: MessageTypeDefinition<_tallship_v1_UlimitInput, _tallship_v1_Ulimit>
      UpdateOrder: EnumTypeDefinition
      UpdatePolicy: MessageTypeDefinition<_tallship_v1_UpdatePolicyInput, _tallship_v1_UpdatePolicy>
      UpdateState: EnumTypeDefinition
      UpdateStatus: MessageTypeDefinition<_tallship_v1_UpdateStatusInput, _tallship_v1_UpdateStatus>
      UseDataKeyRequest: MessageTypeDefinition<_tallship_v1_UseDataKeyRequestInput, _tallship_v1_UseDataKeyRequest>
      UseDataKeyResponse: MessageTypeDefinition<_tallship_v1_UseDataKeyResponseInput, _tallship_v1_UseDataKeyResponse>
      VirtualAddress: MessageTypeDefinition<_tallship_v1_VirtualAddressInput, _tallship_v1_VirtualAddress>
      VolumeCopy: MessageTypeDefinition<_tallship_v1_VolumeCopyInput, _tallship_v1_VolumeCopy>
      VolumeCopyRequest: MessageTypeDefinition<_tallship_v1_VolumeCopyRequestInput, _tallship_v1_VolumeCopyRequest>
      VolumeList: MessageTypeDefinition<_tallship_v1_VolumeListInput, _tallship_v1_VolumeList>
      VolumeMoveStatus: MessageTypeDefinition<_tallship_v1_VolumeMoveStatusInput, _tallship_v1_VolumeMoveStatus>
      VolumePlan: MessageTypeDefinition<_tallship_v1_VolumePlanInput, _tallship_v1_VolumePlan>
      Welcome: MessageTypeDefinition<_tallship_v1_WelcomeInput, _tallship_v1_Welcome>
    }
  }
}

