// @ts-nocheck
import type * as grpc from '@grpc/grpc-js';
import type { EnumTypeDefinition, MessageTypeDefinition } from '@grpc/proto-loader';

import type { AddressPoolInput as _tallship_v1_AddressPoolInput, AddressPool as _tallship_v1_AddressPool } from './tallship/v1/AddressPool.ts';
import type { CertificateAuthorityClient as _tallship_v1_CertificateAuthorityClient, CertificateAuthorityDefinition as _tallship_v1_CertificateAuthorityDefinition } from './tallship/v1/CertificateAuthority.ts';
import type { CgroupLimitsInput as _tallship_v1_CgroupLimitsInput, CgroupLimits as _tallship_v1_CgroupLimits } from './tallship/v1/CgroupLimits.ts';
import type { ClientCredentialInput as _tallship_v1_ClientCredentialInput, ClientCredential as _tallship_v1_ClientCredential } from './tallship/v1/ClientCredential.ts';
import type { ClusterInput as _tallship_v1_ClusterInput, Cluster as _tallship_v1_Cluster } from './tallship/v1/Cluster.ts';
import type { ClusterSpecInput as _tallship_v1_ClusterSpecInput, ClusterSpec as _tallship_v1_ClusterSpec } from './tallship/v1/ClusterSpec.ts';
import type { ConfigInput as _tallship_v1_ConfigInput, Config as _tallship_v1_Config } from './tallship/v1/Config.ts';
import type { ContainerSpecInput as _tallship_v1_ContainerSpecInput, ContainerSpec as _tallship_v1_ContainerSpec } from './tallship/v1/ContainerSpec.ts';
import type { CredentialInput as _tallship_v1_CredentialInput, Credential as _tallship_v1_Credential } from './tallship/v1/Credential.ts';
import type { DataRotationInput as _tallship_v1_DataRotationInput, DataRotation as _tallship_v1_DataRotation } from './tallship/v1/DataRotation.ts';
import type { DataSpecInput as _tallship_v1_DataSpecInput, DataSpec as _tallship_v1_DataSpec } from './tallship/v1/DataSpec.ts';
import type { DeviceRateInput as _tallship_v1_DeviceRateInput, DeviceRate as _tallship_v1_DeviceRate } from './tallship/v1/DeviceRate.ts';
import type { DeviceWeightInput as _tallship_v1_DeviceWeightInput, DeviceWeight as _tallship_v1_DeviceWeight } from './tallship/v1/DeviceWeight.ts';
import type { DnsConfigInput as _tallship_v1_DnsConfigInput, DnsConfig as _tallship_v1_DnsConfig } from './tallship/v1/DnsConfig.ts';
import type { EndpointInput as _tallship_v1_EndpointInput, Endpoint as _tallship_v1_Endpoint } from './tallship/v1/Endpoint.ts';
import type { FileReferenceInput as _tallship_v1_FileReferenceInput, FileReference as _tallship_v1_FileReference } from './tallship/v1/FileReference.ts';
import type { GenericResourceInput as _tallship_v1_GenericResourceInput, GenericResource as _tallship_v1_GenericResource } from './tallship/v1/GenericResource.ts';
import type { GetKeySettingsRequestInput as _tallship_v1_GetKeySettingsRequestInput, GetKeySettingsRequest as _tallship_v1_GetKeySettingsRequest } from './tallship/v1/GetKeySettingsRequest.ts';
import type { GetRootRequestInput as _tallship_v1_GetRootRequestInput, GetRootRequest as _tallship_v1_GetRootRequest } from './tallship/v1/GetRootRequest.ts';
import type { HealthCheckInput as _tallship_v1_HealthCheckInput, HealthCheck as _tallship_v1_HealthCheck } from './tallship/v1/HealthCheck.ts';
import type { HookInput as _tallship_v1_HookInput, Hook as _tallship_v1_Hook } from './tallship/v1/Hook.ts';
import type { IssueRequestInput as _tallship_v1_IssueRequestInput, IssueRequest as _tallship_v1_IssueRequest } from './tallship/v1/IssueRequest.ts';
import type { IssuedCertificateInput as _tallship_v1_IssuedCertificateInput, IssuedCertificate as _tallship_v1_IssuedCertificate } from './tallship/v1/IssuedCertificate.ts';
import type { KeyAndCertificateInput as _tallship_v1_KeyAndCertificateInput, KeyAndCertificate as _tallship_v1_KeyAndCertificate } from './tallship/v1/KeyAndCertificate.ts';
import type { KeySettingsInput as _tallship_v1_KeySettingsInput, KeySettings as _tallship_v1_KeySettings } from './tallship/v1/KeySettings.ts';
import type { ListStackRevisionsRequestInput as _tallship_v1_ListStackRevisionsRequestInput, ListStackRevisionsRequest as _tallship_v1_ListStackRevisionsRequest } from './tallship/v1/ListStackRevisionsRequest.ts';
import type { ListVolumesRequestInput as _tallship_v1_ListVolumesRequestInput, ListVolumesRequest as _tallship_v1_ListVolumesRequest } from './tallship/v1/ListVolumesRequest.ts';
import type { LogDriverInput as _tallship_v1_LogDriverInput, LogDriver as _tallship_v1_LogDriver } from './tallship/v1/LogDriver.ts';
import type { ManagerStatusInput as _tallship_v1_ManagerStatusInput, ManagerStatus as _tallship_v1_ManagerStatus } from './tallship/v1/ManagerStatus.ts';
import type { MountInput as _tallship_v1_MountInput, Mount as _tallship_v1_Mount } from './tallship/v1/Mount.ts';
import type { MoveVolumeRequestInput as _tallship_v1_MoveVolumeRequestInput, MoveVolumeRequest as _tallship_v1_MoveVolumeRequest } from './tallship/v1/MoveVolumeRequest.ts';
import type { NetworkInput as _tallship_v1_NetworkInput, Network as _tallship_v1_Network } from './tallship/v1/Network.ts';
import type { NetworkSpecInput as _tallship_v1_NetworkSpecInput, NetworkSpec as _tallship_v1_NetworkSpec } from './tallship/v1/NetworkSpec.ts';
import type { NetworkWishInput as _tallship_v1_NetworkWishInput, NetworkWish as _tallship_v1_NetworkWish } from './tallship/v1/NetworkWish.ts';
import type { NodeInput as _tallship_v1_NodeInput, Node as _tallship_v1_Node } from './tallship/v1/Node.ts';
import type { NodeDescriptionInput as _tallship_v1_NodeDescriptionInput, NodeDescription as _tallship_v1_NodeDescription } from './tallship/v1/NodeDescription.ts';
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
import type { RecordStackRevisionRequestInput as _tallship_v1_RecordStackRevisionRequestInput, RecordStackRevisionRequest as _tallship_v1_RecordStackRevisionRequest } from './tallship/v1/RecordStackRevisionRequest.ts';
import type { ReloadStatusInput as _tallship_v1_ReloadStatusInput, ReloadStatus as _tallship_v1_ReloadStatus } from './tallship/v1/ReloadStatus.ts';
import type { ResourcesInput as _tallship_v1_ResourcesInput, Resources as _tallship_v1_Resources } from './tallship/v1/Resources.ts';
import type { RestartPolicyInput as _tallship_v1_RestartPolicyInput, RestartPolicy as _tallship_v1_RestartPolicy } from './tallship/v1/RestartPolicy.ts';
import type { RestoreStackRevisionRequestInput as _tallship_v1_RestoreStackRevisionRequestInput, RestoreStackRevisionRequest as _tallship_v1_RestoreStackRevisionRequest } from './tallship/v1/RestoreStackRevisionRequest.ts';
import type { RestoreStackRevisionResponseInput as _tallship_v1_RestoreStackRevisionResponseInput, RestoreStackRevisionResponse as _tallship_v1_RestoreStackRevisionResponse } from './tallship/v1/RestoreStackRevisionResponse.ts';
import type { RevisionInput as _tallship_v1_RevisionInput, Revision as _tallship_v1_Revision } from './tallship/v1/Revision.ts';
import type { RootCertificateInput as _tallship_v1_RootCertificateInput, RootCertificate as _tallship_v1_RootCertificate } from './tallship/v1/RootCertificate.ts';
import type { RootHistoryInput as _tallship_v1_RootHistoryInput, RootHistory as _tallship_v1_RootHistory } from './tallship/v1/RootHistory.ts';
import type { RootRotationInput as _tallship_v1_RootRotationInput, RootRotation as _tallship_v1_RootRotation } from './tallship/v1/RootRotation.ts';
import type { RotateKeysRequestInput as _tallship_v1_RotateKeysRequestInput, RotateKeysRequest as _tallship_v1_RotateKeysRequest } from './tallship/v1/RotateKeysRequest.ts';
import type { RotateKeysResponseInput as _tallship_v1_RotateKeysResponseInput, RotateKeysResponse as _tallship_v1_RotateKeysResponse } from './tallship/v1/RotateKeysResponse.ts';
import type { SecretInput as _tallship_v1_SecretInput, Secret as _tallship_v1_Secret } from './tallship/v1/Secret.ts';
import type { ServiceInput as _tallship_v1_ServiceInput, Service as _tallship_v1_Service } from './tallship/v1/Service.ts';
import type { ServiceSpecInput as _tallship_v1_ServiceSpecInput, ServiceSpec as _tallship_v1_ServiceSpec } from './tallship/v1/ServiceSpec.ts';
import type { SnapshotEndInput as _tallship_v1_SnapshotEndInput, SnapshotEnd as _tallship_v1_SnapshotEnd } from './tallship/v1/SnapshotEnd.ts';
import type { SnapshotRecordInput as _tallship_v1_SnapshotRecordInput, SnapshotRecord as _tallship_v1_SnapshotRecord } from './tallship/v1/SnapshotRecord.ts';
import type { StackHistoryInput as _tallship_v1_StackHistoryInput, StackHistory as _tallship_v1_StackHistory } from './tallship/v1/StackHistory.ts';
import type { StackRevisionInput as _tallship_v1_StackRevisionInput, StackRevision as _tallship_v1_StackRevision } from './tallship/v1/StackRevision.ts';
import type { StateEncryptionClient as _tallship_v1_StateEncryptionClient, StateEncryptionDefinition as _tallship_v1_StateEncryptionDefinition } from './tallship/v1/StateEncryption.ts';
import type { StorageEntryInput as _tallship_v1_StorageEntryInput, StorageEntry as _tallship_v1_StorageEntry } from './tallship/v1/StorageEntry.ts';
import type { StorageInventoryInput as _tallship_v1_StorageInventoryInput, StorageInventory as _tallship_v1_StorageInventory } from './tallship/v1/StorageInventory.ts';
import type { StorageRequestInput as _tallship_v1_StorageRequestInput, StorageRequest as _tallship_v1_StorageRequest } from './tallship/v1/StorageRequest.ts';
import type { StoreActionInput as _tallship_v1_StoreActionInput, StoreAction as _tallship_v1_StoreAction } from './tallship/v1/StoreAction.ts';
import type { StoredKeySettingsInput as _tallship_v1_StoredKeySettingsInput, StoredKeySettings as _tallship_v1_StoredKeySettings } from './tallship/v1/StoredKeySettings.ts';
import type { SubnetInput as _tallship_v1_SubnetInput, Subnet as _tallship_v1_Subnet } from './tallship/v1/Subnet.ts';
import type { TaskInput as _tallship_v1_TaskInput, Task as _tallship_v1_Task } from './tallship/v1/Task.ts';
import type { TaskCountsInput as _tallship_v1_TaskCountsInput, TaskCounts as _tallship_v1_TaskCounts } from './tallship/v1/TaskCounts.ts';
import type { TaskReloadInput as _tallship_v1_TaskReloadInput, TaskReload as _tallship_v1_TaskReload } from './tallship/v1/TaskReload.ts';
import type { TaskSpecInput as _tallship_v1_TaskSpecInput, TaskSpec as _tallship_v1_TaskSpec } from './tallship/v1/TaskSpec.ts';
import type { TaskStatusInput as _tallship_v1_TaskStatusInput, TaskStatus as _tallship_v1_TaskStatus } from './tallship/v1/TaskStatus.ts';
import type { TaskStorageInput as _tallship_v1_TaskStorageInput, TaskStorage as _tallship_v1_TaskStorage } from './tallship/v1/TaskStorage.ts';
import type { TransactionInput as _tallship_v1_TransactionInput, Transaction as _tallship_v1_Transaction } from './tallship/v1/Transaction.ts';
import type { TrustUpdateInput as _tallship_v1_TrustUpdateInput, TrustUpdate as _tallship_v1_TrustUpdate } from './tallship/v1/TrustUpdate.ts';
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

type SubtypeConstructor<Constructor extends new (...args: any) => any, Subtype> = {
  new(...args: ConstructorParameters<Constructor>): Subtype;
};

export interface ProtoGrpcType {
  tallship: {
    v1: {
      AddressPool: MessageTypeDefinition<_tallship_v1_AddressPoolInput, _tallship_v1_AddressPool>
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
      Credential: MessageTypeDefinition<_tallship_v1_CredentialInput, _tallship_v1_Credential>
      DataRotation: MessageTypeDefinition<_tallship_v1_DataRotationInput, _tallship_v1_DataRotation>
      DataSpec: MessageTypeDefinition<_tallship_v1_DataSpecInput, _tallship_v1_DataSpec>
      DeviceRate: MessageTypeDefinition<_tallship_v1_DeviceRateInput, _tallship_v1_DeviceRate>
      DeviceWeight: MessageTypeDefinition<_tallship_v1_DeviceWeightInput, _tallship_v1_DeviceWeight>
      DnsConfig: MessageTypeDefinition<_tallship_v1_DnsConfigInput, _tallship_v1_DnsConfig>
      Endpoint: MessageTypeDefinition<_tallship_v1_EndpointInput, _tallship_v1_Endpoint>
      EndpointMode: EnumTypeDefinition
      FailureAction: EnumTypeDefinition
      FileReference: MessageTypeDefinition<_tallship_v1_FileReferenceInput, _tallship_v1_FileReference>
      GenericResource: MessageTypeDefinition<_tallship_v1_GenericResourceInput, _tallship_v1_GenericResource>
      GetKeySettingsRequest: MessageTypeDefinition<_tallship_v1_GetKeySettingsRequestInput, _tallship_v1_GetKeySettingsRequest>
      GetRootRequest: MessageTypeDefinition<_tallship_v1_GetRootRequestInput, _tallship_v1_GetRootRequest>
      HealthCheck: MessageTypeDefinition<_tallship_v1_HealthCheckInput, _tallship_v1_HealthCheck>
      Hook: MessageTypeDefinition<_tallship_v1_HookInput, _tallship_v1_Hook>
      IssueRequest: MessageTypeDefinition<_tallship_v1_IssueRequestInput, _tallship_v1_IssueRequest>
      IssuedCertificate: MessageTypeDefinition<_tallship_v1_IssuedCertificateInput, _tallship_v1_IssuedCertificate>
      KeyAndCertificate: MessageTypeDefinition<_tallship_v1_KeyAndCertificateInput, _tallship_v1_KeyAndCertificate>
      KeySettings: MessageTypeDefinition<_tallship_v1_KeySettingsInput, _tallship_v1_KeySettings>
      Kind: EnumTypeDefinition
      ListStackRevisionsRequest: MessageTypeDefinition<_tallship_v1_ListStackRevisionsRequestInput, _tallship_v1_ListStackRevisionsRequest>
      ListVolumesRequest: MessageTypeDefinition<_tallship_v1_ListVolumesRequestInput, _tallship_v1_ListVolumesRequest>
      LogDriver: MessageTypeDefinition<_tallship_v1_LogDriverInput, _tallship_v1_LogDriver>
      ManagerStatus: MessageTypeDefinition<_tallship_v1_ManagerStatusInput, _tallship_v1_ManagerStatus>
      Mount: MessageTypeDefinition<_tallship_v1_MountInput, _tallship_v1_Mount>
      MountType: EnumTypeDefinition
      MoveVolumeRequest: MessageTypeDefinition<_tallship_v1_MoveVolumeRequestInput, _tallship_v1_MoveVolumeRequest>
      Network: MessageTypeDefinition<_tallship_v1_NetworkInput, _tallship_v1_Network>
      NetworkSpec: MessageTypeDefinition<_tallship_v1_NetworkSpecInput, _tallship_v1_NetworkSpec>
      NetworkWish: MessageTypeDefinition<_tallship_v1_NetworkWishInput, _tallship_v1_NetworkWish>
      Node: MessageTypeDefinition<_tallship_v1_NodeInput, _tallship_v1_Node>
      NodeDescription: MessageTypeDefinition<_tallship_v1_NodeDescriptionInput, _tallship_v1_NodeDescription>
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
      Reachability: EnumTypeDefinition
      RecordStackRevisionRequest: MessageTypeDefinition<_tallship_v1_RecordStackRevisionRequestInput, _tallship_v1_RecordStackRevisionRequest>
      ReloadStatus: MessageTypeDefinition<_tallship_v1_ReloadStatusInput, _tallship_v1_ReloadStatus>
      Resources: MessageTypeDefinition<_tallship_v1_ResourcesInput, _tallship_v1_Resources>
      RestartCondition: EnumTypeDefinition
      RestartPolicy: MessageTypeDefinition<_tallship_v1_RestartPolicyInput, _tallship_v1_RestartPolicy>
      RestoreStackRevisionRequest: MessageTypeDefinition<_tallship_v1_RestoreStackRevisionRequestInput, _tallship_v1_RestoreStackRevisionRequest>
      RestoreStackRevisionResponse: MessageTypeDefinition<_tallship_v1_RestoreStackRevisionResponseInput, _tallship_v1_RestoreStackRevisionResponse>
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
      SnapshotEnd: MessageTypeDefinition<_tallship_v1_SnapshotEndInput, _tallship_v1_SnapshotEnd>
      SnapshotRecord: MessageTypeDefinition<_tallship_v1_SnapshotRecordInput, _tallship_v1_SnapshotRecord>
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
      StoreAction: MessageTypeDefinition<_tallship_v1_StoreActionInput, _tallship_v1_StoreAction>
      StoreActionKind: EnumTypeDefinition
      StoredKeySettings: MessageTypeDefinition<_tallship_v1_StoredKeySettingsInput, _tallship_v1_StoredKeySettings>
      Subnet: MessageTypeDefinition<_tallship_v1_SubnetInput, _tallship_v1_Subnet>
      Task: MessageTypeDefinition<_tallship_v1_TaskInput, _tallship_v1_Task>
      TaskCounts: MessageTypeDefinition<_tallship_v1_TaskCountsInput, _tallship_v1_TaskCounts>
      TaskReload: MessageTypeDefinition<_tallship_v1_TaskReloadInput, _tallship_v1_TaskReload>
      TaskSpec: MessageTypeDefinition<_tallship_v1_TaskSpecInput, _tallship_v1_TaskSpec>
      TaskState: EnumTypeDefinition
      TaskStatus: MessageTypeDefinition<_tallship_v1_TaskStatusInput, _tallship_v1_TaskStatus>
      TaskStorage: MessageTypeDefinition<_tallship_v1_TaskStorageInput, _tallship_v1_TaskStorage>
      Transaction: MessageTypeDefinition<_tallship_v1_TransactionInput, _tallship_v1_Transaction>
      TrustUpdate: MessageTypeDefinition<_tallship_v1_TrustUpdateInput, _tallship_v1_TrustUpdate>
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
    }
  }
}

