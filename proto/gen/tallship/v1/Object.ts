// @ts-nocheck
// Original file: objects.proto

import type { ClusterInput as _tallship_v1_ClusterInput, Cluster as _tallship_v1_Cluster } from '../../tallship/v1/Cluster.ts';
import type { NodeInput as _tallship_v1_NodeInput, Node as _tallship_v1_Node } from '../../tallship/v1/Node.ts';
import type { ServiceInput as _tallship_v1_ServiceInput, Service as _tallship_v1_Service } from '../../tallship/v1/Service.ts';
import type { TaskInput as _tallship_v1_TaskInput, Task as _tallship_v1_Task } from '../../tallship/v1/Task.ts';
import type { NetworkInput as _tallship_v1_NetworkInput, Network as _tallship_v1_Network } from '../../tallship/v1/Network.ts';
import type { EndpointInput as _tallship_v1_EndpointInput, Endpoint as _tallship_v1_Endpoint } from '../../tallship/v1/Endpoint.ts';
import type { SecretInput as _tallship_v1_SecretInput, Secret as _tallship_v1_Secret } from '../../tallship/v1/Secret.ts';
import type { ConfigInput as _tallship_v1_ConfigInput, Config as _tallship_v1_Config } from '../../tallship/v1/Config.ts';
import type { CredentialInput as _tallship_v1_CredentialInput, Credential as _tallship_v1_Credential } from '../../tallship/v1/Credential.ts';
import type { StoredKeySettingsInput as _tallship_v1_StoredKeySettingsInput, StoredKeySettings as _tallship_v1_StoredKeySettings } from '../../tallship/v1/StoredKeySettings.ts';
import type { RootHistoryInput as _tallship_v1_RootHistoryInput, RootHistory as _tallship_v1_RootHistory } from '../../tallship/v1/RootHistory.ts';
import type { RevisionInput as _tallship_v1_RevisionInput, Revision as _tallship_v1_Revision } from '../../tallship/v1/Revision.ts';
import type { VolumeInput as _tallship_v1_VolumeInput, Volume as _tallship_v1_Volume } from '../../tallship/v1/Volume.ts';
import type { VolumeMoveInput as _tallship_v1_VolumeMoveInput, VolumeMove as _tallship_v1_VolumeMove } from '../../tallship/v1/VolumeMove.ts';
import type { UpcomingServiceInput as _tallship_v1_UpcomingServiceInput, UpcomingService as _tallship_v1_UpcomingService } from '../../tallship/v1/UpcomingService.ts';
import type { NodeStorageInput as _tallship_v1_NodeStorageInput, NodeStorage as _tallship_v1_NodeStorage } from '../../tallship/v1/NodeStorage.ts';
import type { DeploymentInput as _tallship_v1_DeploymentInput, Deployment as _tallship_v1_Deployment } from '../../tallship/v1/Deployment.ts';
import type { ReplicationInput as _tallship_v1_ReplicationInput, Replication as _tallship_v1_Replication } from '../../tallship/v1/Replication.ts';
import type { BackupConfigInput as _tallship_v1_BackupConfigInput, BackupConfig as _tallship_v1_BackupConfig } from '../../tallship/v1/BackupConfig.ts';
import type { BackupRunInput as _tallship_v1_BackupRunInput, BackupRun as _tallship_v1_BackupRun } from '../../tallship/v1/BackupRun.ts';
import type { RestoreInput as _tallship_v1_RestoreInput, Restore as _tallship_v1_Restore } from '../../tallship/v1/Restore.ts';
import type { NotifyTargetInput as _tallship_v1_NotifyTargetInput, NotifyTarget as _tallship_v1_NotifyTarget } from '../../tallship/v1/NotifyTarget.ts';
import type { ProblemInput as _tallship_v1_ProblemInput, Problem as _tallship_v1_Problem } from '../../tallship/v1/Problem.ts';
import type { VolumeSettingsInput as _tallship_v1_VolumeSettingsInput, VolumeSettings as _tallship_v1_VolumeSettings } from '../../tallship/v1/VolumeSettings.ts';
import type { IngressSettingsInput as _tallship_v1_IngressSettingsInput, IngressSettings as _tallship_v1_IngressSettings } from '../../tallship/v1/IngressSettings.ts';
import type { CertificateInput as _tallship_v1_CertificateInput, Certificate as _tallship_v1_Certificate } from '../../tallship/v1/Certificate.ts';
import type { IssuanceInput as _tallship_v1_IssuanceInput, Issuance as _tallship_v1_Issuance } from '../../tallship/v1/Issuance.ts';
import type { AcmeAccountInput as _tallship_v1_AcmeAccountInput, AcmeAccount as _tallship_v1_AcmeAccount } from '../../tallship/v1/AcmeAccount.ts';
import type { FloatingIpInput as _tallship_v1_FloatingIpInput, FloatingIp as _tallship_v1_FloatingIp } from '../../tallship/v1/FloatingIp.ts';
import type { StackInput as _tallship_v1_StackInput, Stack as _tallship_v1_Stack } from '../../tallship/v1/Stack.ts';
import type { AuditEntryInput as _tallship_v1_AuditEntryInput, AuditEntry as _tallship_v1_AuditEntry } from '../../tallship/v1/AuditEntry.ts';
import type { KeptCopyInput as _tallship_v1_KeptCopyInput, KeptCopy as _tallship_v1_KeptCopy } from '../../tallship/v1/KeptCopy.ts';
import type { StoredCheckpointInput as _tallship_v1_StoredCheckpointInput, StoredCheckpoint as _tallship_v1_StoredCheckpoint } from '../../tallship/v1/StoredCheckpoint.ts';

/**
 * An object of any kind: exactly one field is set. The store, the watch and the control API carry objects in this form.
 */
export interface ObjectInput {
  'cluster'?: (_tallship_v1_ClusterInput);
  'node'?: (_tallship_v1_NodeInput);
  'service'?: (_tallship_v1_ServiceInput);
  'task'?: (_tallship_v1_TaskInput);
  'network'?: (_tallship_v1_NetworkInput);
  'endpoint'?: (_tallship_v1_EndpointInput);
  'secret'?: (_tallship_v1_SecretInput);
  'config'?: (_tallship_v1_ConfigInput);
  /**
   * The kinds from this field on exist only in the managers' store. The control API neither returns nor accepts them as objects.
   */
  'credential'?: (_tallship_v1_CredentialInput);
  'keySettings'?: (_tallship_v1_StoredKeySettingsInput);
  'rootHistory'?: (_tallship_v1_RootHistoryInput);
  'revision'?: (_tallship_v1_RevisionInput);
  'volume'?: (_tallship_v1_VolumeInput);
  'volumeMove'?: (_tallship_v1_VolumeMoveInput);
  'upcomingService'?: (_tallship_v1_UpcomingServiceInput);
  'nodeStorage'?: (_tallship_v1_NodeStorageInput);
  'deployment'?: (_tallship_v1_DeploymentInput);
  'replication'?: (_tallship_v1_ReplicationInput);
  'backupConfig'?: (_tallship_v1_BackupConfigInput);
  'backupRun'?: (_tallship_v1_BackupRunInput);
  'restore'?: (_tallship_v1_RestoreInput);
  'notifyTarget'?: (_tallship_v1_NotifyTargetInput);
  'problem'?: (_tallship_v1_ProblemInput);
  'volumeSettings'?: (_tallship_v1_VolumeSettingsInput);
  'ingressSettings'?: (_tallship_v1_IngressSettingsInput);
  'certificate'?: (_tallship_v1_CertificateInput);
  'issuance'?: (_tallship_v1_IssuanceInput);
  'acmeAccount'?: (_tallship_v1_AcmeAccountInput);
  'floatingIp'?: (_tallship_v1_FloatingIpInput);
  'stack'?: (_tallship_v1_StackInput);
  'auditEntry'?: (_tallship_v1_AuditEntryInput);
  'keptCopy'?: (_tallship_v1_KeptCopyInput);
  'checkpoint'?: (_tallship_v1_StoredCheckpointInput);
}

/**
 * An object of any kind: exactly one field is set. The store, the watch and the control API carry objects in this form.
 */
export interface Object {
  'cluster'?: (_tallship_v1_Cluster);
  'node'?: (_tallship_v1_Node);
  'service'?: (_tallship_v1_Service);
  'task'?: (_tallship_v1_Task);
  'network'?: (_tallship_v1_Network);
  'endpoint'?: (_tallship_v1_Endpoint);
  'secret'?: (_tallship_v1_Secret);
  'config'?: (_tallship_v1_Config);
  /**
   * The kinds from this field on exist only in the managers' store. The control API neither returns nor accepts them as objects.
   */
  'credential'?: (_tallship_v1_Credential);
  'keySettings'?: (_tallship_v1_StoredKeySettings);
  'rootHistory'?: (_tallship_v1_RootHistory);
  'revision'?: (_tallship_v1_Revision);
  'volume'?: (_tallship_v1_Volume);
  'volumeMove'?: (_tallship_v1_VolumeMove);
  'upcomingService'?: (_tallship_v1_UpcomingService);
  'nodeStorage'?: (_tallship_v1_NodeStorage);
  'deployment'?: (_tallship_v1_Deployment);
  'replication'?: (_tallship_v1_Replication);
  'backupConfig'?: (_tallship_v1_BackupConfig);
  'backupRun'?: (_tallship_v1_BackupRun);
  'restore'?: (_tallship_v1_Restore);
  'notifyTarget'?: (_tallship_v1_NotifyTarget);
  'problem'?: (_tallship_v1_Problem);
  'volumeSettings'?: (_tallship_v1_VolumeSettings);
  'ingressSettings'?: (_tallship_v1_IngressSettings);
  'certificate'?: (_tallship_v1_Certificate);
  'issuance'?: (_tallship_v1_Issuance);
  'acmeAccount'?: (_tallship_v1_AcmeAccount);
  'floatingIp'?: (_tallship_v1_FloatingIp);
  'stack'?: (_tallship_v1_Stack);
  'auditEntry'?: (_tallship_v1_AuditEntry);
  'keptCopy'?: (_tallship_v1_KeptCopy);
  'checkpoint'?: (_tallship_v1_StoredCheckpoint);
}
