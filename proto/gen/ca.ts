// @ts-nocheck
import type * as grpc from '@grpc/grpc-js';
import type { EnumTypeDefinition, MessageTypeDefinition } from '@grpc/proto-loader';

import type { AddressPoolInput as _tallship_v1_AddressPoolInput, AddressPool as _tallship_v1_AddressPool } from './tallship/v1/AddressPool.ts';
import type { CertificateAuthorityClient as _tallship_v1_CertificateAuthorityClient, CertificateAuthorityDefinition as _tallship_v1_CertificateAuthorityDefinition } from './tallship/v1/CertificateAuthority.ts';
import type { CgroupLimitsInput as _tallship_v1_CgroupLimitsInput, CgroupLimits as _tallship_v1_CgroupLimits } from './tallship/v1/CgroupLimits.ts';
import type { ClientCredentialInput as _tallship_v1_ClientCredentialInput, ClientCredential as _tallship_v1_ClientCredential } from './tallship/v1/ClientCredential.ts';
import type { ClusterSpecInput as _tallship_v1_ClusterSpecInput, ClusterSpec as _tallship_v1_ClusterSpec } from './tallship/v1/ClusterSpec.ts';
import type { ContainerSpecInput as _tallship_v1_ContainerSpecInput, ContainerSpec as _tallship_v1_ContainerSpec } from './tallship/v1/ContainerSpec.ts';
import type { CredentialInput as _tallship_v1_CredentialInput, Credential as _tallship_v1_Credential } from './tallship/v1/Credential.ts';
import type { DataSpecInput as _tallship_v1_DataSpecInput, DataSpec as _tallship_v1_DataSpec } from './tallship/v1/DataSpec.ts';
import type { DeviceRateInput as _tallship_v1_DeviceRateInput, DeviceRate as _tallship_v1_DeviceRate } from './tallship/v1/DeviceRate.ts';
import type { DeviceWeightInput as _tallship_v1_DeviceWeightInput, DeviceWeight as _tallship_v1_DeviceWeight } from './tallship/v1/DeviceWeight.ts';
import type { DnsConfigInput as _tallship_v1_DnsConfigInput, DnsConfig as _tallship_v1_DnsConfig } from './tallship/v1/DnsConfig.ts';
import type { FileReferenceInput as _tallship_v1_FileReferenceInput, FileReference as _tallship_v1_FileReference } from './tallship/v1/FileReference.ts';
import type { GenericResourceInput as _tallship_v1_GenericResourceInput, GenericResource as _tallship_v1_GenericResource } from './tallship/v1/GenericResource.ts';
import type { GetRootRequestInput as _tallship_v1_GetRootRequestInput, GetRootRequest as _tallship_v1_GetRootRequest } from './tallship/v1/GetRootRequest.ts';
import type { HealthCheckInput as _tallship_v1_HealthCheckInput, HealthCheck as _tallship_v1_HealthCheck } from './tallship/v1/HealthCheck.ts';
import type { HookInput as _tallship_v1_HookInput, Hook as _tallship_v1_Hook } from './tallship/v1/Hook.ts';
import type { IssueRequestInput as _tallship_v1_IssueRequestInput, IssueRequest as _tallship_v1_IssueRequest } from './tallship/v1/IssueRequest.ts';
import type { IssuedCertificateInput as _tallship_v1_IssuedCertificateInput, IssuedCertificate as _tallship_v1_IssuedCertificate } from './tallship/v1/IssuedCertificate.ts';
import type { KeyAndCertificateInput as _tallship_v1_KeyAndCertificateInput, KeyAndCertificate as _tallship_v1_KeyAndCertificate } from './tallship/v1/KeyAndCertificate.ts';
import type { LogDriverInput as _tallship_v1_LogDriverInput, LogDriver as _tallship_v1_LogDriver } from './tallship/v1/LogDriver.ts';
import type { MountInput as _tallship_v1_MountInput, Mount as _tallship_v1_Mount } from './tallship/v1/Mount.ts';
import type { NetworkSpecInput as _tallship_v1_NetworkSpecInput, NetworkSpec as _tallship_v1_NetworkSpec } from './tallship/v1/NetworkSpec.ts';
import type { NetworkWishInput as _tallship_v1_NetworkWishInput, NetworkWish as _tallship_v1_NetworkWish } from './tallship/v1/NetworkWish.ts';
import type { NodeSpecInput as _tallship_v1_NodeSpecInput, NodeSpec as _tallship_v1_NodeSpec } from './tallship/v1/NodeSpec.ts';
import type { PlacementInput as _tallship_v1_PlacementInput, Placement as _tallship_v1_Placement } from './tallship/v1/Placement.ts';
import type { PlatformInput as _tallship_v1_PlatformInput, Platform as _tallship_v1_Platform } from './tallship/v1/Platform.ts';
import type { ProjectSourceInput as _tallship_v1_ProjectSourceInput, ProjectSource as _tallship_v1_ProjectSource } from './tallship/v1/ProjectSource.ts';
import type { PublishedPortInput as _tallship_v1_PublishedPortInput, PublishedPort as _tallship_v1_PublishedPort } from './tallship/v1/PublishedPort.ts';
import type { ResourcesInput as _tallship_v1_ResourcesInput, Resources as _tallship_v1_Resources } from './tallship/v1/Resources.ts';
import type { RestartPolicyInput as _tallship_v1_RestartPolicyInput, RestartPolicy as _tallship_v1_RestartPolicy } from './tallship/v1/RestartPolicy.ts';
import type { RootCertificateInput as _tallship_v1_RootCertificateInput, RootCertificate as _tallship_v1_RootCertificate } from './tallship/v1/RootCertificate.ts';
import type { RootHistoryInput as _tallship_v1_RootHistoryInput, RootHistory as _tallship_v1_RootHistory } from './tallship/v1/RootHistory.ts';
import type { RootRotationInput as _tallship_v1_RootRotationInput, RootRotation as _tallship_v1_RootRotation } from './tallship/v1/RootRotation.ts';
import type { ServiceSpecInput as _tallship_v1_ServiceSpecInput, ServiceSpec as _tallship_v1_ServiceSpec } from './tallship/v1/ServiceSpec.ts';
import type { SubnetInput as _tallship_v1_SubnetInput, Subnet as _tallship_v1_Subnet } from './tallship/v1/Subnet.ts';
import type { TaskSpecInput as _tallship_v1_TaskSpecInput, TaskSpec as _tallship_v1_TaskSpec } from './tallship/v1/TaskSpec.ts';
import type { TrustUpdateInput as _tallship_v1_TrustUpdateInput, TrustUpdate as _tallship_v1_TrustUpdate } from './tallship/v1/TrustUpdate.ts';
import type { UlimitInput as _tallship_v1_UlimitInput, Ulimit as _tallship_v1_Ulimit } from './tallship/v1/Ulimit.ts';
import type { UpdatePolicyInput as _tallship_v1_UpdatePolicyInput, UpdatePolicy as _tallship_v1_UpdatePolicy } from './tallship/v1/UpdatePolicy.ts';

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
      ClusterSpec: MessageTypeDefinition<_tallship_v1_ClusterSpecInput, _tallship_v1_ClusterSpec>
      ContainerSpec: MessageTypeDefinition<_tallship_v1_ContainerSpecInput, _tallship_v1_ContainerSpec>
      Credential: MessageTypeDefinition<_tallship_v1_CredentialInput, _tallship_v1_Credential>
      DataSpec: MessageTypeDefinition<_tallship_v1_DataSpecInput, _tallship_v1_DataSpec>
      DeviceRate: MessageTypeDefinition<_tallship_v1_DeviceRateInput, _tallship_v1_DeviceRate>
      DeviceWeight: MessageTypeDefinition<_tallship_v1_DeviceWeightInput, _tallship_v1_DeviceWeight>
      DnsConfig: MessageTypeDefinition<_tallship_v1_DnsConfigInput, _tallship_v1_DnsConfig>
      EndpointMode: EnumTypeDefinition
      FailureAction: EnumTypeDefinition
      FileReference: MessageTypeDefinition<_tallship_v1_FileReferenceInput, _tallship_v1_FileReference>
      GenericResource: MessageTypeDefinition<_tallship_v1_GenericResourceInput, _tallship_v1_GenericResource>
      GetRootRequest: MessageTypeDefinition<_tallship_v1_GetRootRequestInput, _tallship_v1_GetRootRequest>
      HealthCheck: MessageTypeDefinition<_tallship_v1_HealthCheckInput, _tallship_v1_HealthCheck>
      Hook: MessageTypeDefinition<_tallship_v1_HookInput, _tallship_v1_Hook>
      IssueRequest: MessageTypeDefinition<_tallship_v1_IssueRequestInput, _tallship_v1_IssueRequest>
      IssuedCertificate: MessageTypeDefinition<_tallship_v1_IssuedCertificateInput, _tallship_v1_IssuedCertificate>
      KeyAndCertificate: MessageTypeDefinition<_tallship_v1_KeyAndCertificateInput, _tallship_v1_KeyAndCertificate>
      LogDriver: MessageTypeDefinition<_tallship_v1_LogDriverInput, _tallship_v1_LogDriver>
      Mount: MessageTypeDefinition<_tallship_v1_MountInput, _tallship_v1_Mount>
      MountType: EnumTypeDefinition
      NetworkSpec: MessageTypeDefinition<_tallship_v1_NetworkSpecInput, _tallship_v1_NetworkSpec>
      NetworkWish: MessageTypeDefinition<_tallship_v1_NetworkWishInput, _tallship_v1_NetworkWish>
      NodeRole: EnumTypeDefinition
      NodeSpec: MessageTypeDefinition<_tallship_v1_NodeSpecInput, _tallship_v1_NodeSpec>
      Placement: MessageTypeDefinition<_tallship_v1_PlacementInput, _tallship_v1_Placement>
      Platform: MessageTypeDefinition<_tallship_v1_PlatformInput, _tallship_v1_Platform>
      ProjectSource: MessageTypeDefinition<_tallship_v1_ProjectSourceInput, _tallship_v1_ProjectSource>
      Protocol: EnumTypeDefinition
      PublishMode: EnumTypeDefinition
      PublishedPort: MessageTypeDefinition<_tallship_v1_PublishedPortInput, _tallship_v1_PublishedPort>
      Resources: MessageTypeDefinition<_tallship_v1_ResourcesInput, _tallship_v1_Resources>
      RestartCondition: EnumTypeDefinition
      RestartPolicy: MessageTypeDefinition<_tallship_v1_RestartPolicyInput, _tallship_v1_RestartPolicy>
      RootCertificate: MessageTypeDefinition<_tallship_v1_RootCertificateInput, _tallship_v1_RootCertificate>
      RootHistory: MessageTypeDefinition<_tallship_v1_RootHistoryInput, _tallship_v1_RootHistory>
      RootRotation: MessageTypeDefinition<_tallship_v1_RootRotationInput, _tallship_v1_RootRotation>
      ServiceMode: EnumTypeDefinition
      ServiceSpec: MessageTypeDefinition<_tallship_v1_ServiceSpecInput, _tallship_v1_ServiceSpec>
      Subnet: MessageTypeDefinition<_tallship_v1_SubnetInput, _tallship_v1_Subnet>
      TaskSpec: MessageTypeDefinition<_tallship_v1_TaskSpecInput, _tallship_v1_TaskSpec>
      TrustUpdate: MessageTypeDefinition<_tallship_v1_TrustUpdateInput, _tallship_v1_TrustUpdate>
      Ulimit: MessageTypeDefinition<_tallship_v1_UlimitInput, _tallship_v1_Ulimit>
      UpdateOrder: EnumTypeDefinition
      UpdatePolicy: MessageTypeDefinition<_tallship_v1_UpdatePolicyInput, _tallship_v1_UpdatePolicy>
    }
  }
}

