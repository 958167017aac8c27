// @ts-nocheck
// Original file: specs.proto

import type { MountInput as _tallship_v1_MountInput, Mount as _tallship_v1_Mount } from '../../tallship/v1/Mount.ts';
import type { FileReferenceInput as _tallship_v1_FileReferenceInput, FileReference as _tallship_v1_FileReference } from '../../tallship/v1/FileReference.ts';
import type { HealthCheckInput as _tallship_v1_HealthCheckInput, HealthCheck as _tallship_v1_HealthCheck } from '../../tallship/v1/HealthCheck.ts';
import type { UlimitInput as _tallship_v1_UlimitInput, Ulimit as _tallship_v1_Ulimit } from '../../tallship/v1/Ulimit.ts';
import type { DnsConfigInput as _tallship_v1_DnsConfigInput, DnsConfig as _tallship_v1_DnsConfig } from '../../tallship/v1/DnsConfig.ts';
import type { CgroupLimitsInput as _tallship_v1_CgroupLimitsInput, CgroupLimits as _tallship_v1_CgroupLimits } from '../../tallship/v1/CgroupLimits.ts';
import type { HookInput as _tallship_v1_HookInput, Hook as _tallship_v1_Hook } from '../../tallship/v1/Hook.ts';
import type { Long } from '@grpc/proto-loader';

export interface ContainerSpecInput {
  /**
   * Reference as the user wrote it.
   */
  'image'?: (string);
  /**
   * Replaces the image's entrypoint when not empty.
   */
  'command'?: (string)[];
  /**
   * Replaces the image's command when not empty.
   */
  'args'?: (string)[];
  /**
   * `NAME=value`.
   */
  'env'?: (string)[];
  'workingDir'?: (string);
  /**
   * `name`, `uid`, `uid:gid`.
   */
  'user'?: (string);
  'groups'?: (string)[];
  /**
   * Templates `{{.Node.Hostname}}`, `{{.Service.Name}}`, `{{.Task.Slot}}` … are filled in per task, here, in env and in mounts.
   */
  'hostname'?: (string);
  'labels'?: ({[key: string]: string});
  'stopSignal'?: (string);
  /**
   * 10000 when absent.
   */
  'stopGraceMs'?: (number);
  'tty'?: (boolean);
  'openStdin'?: (boolean);
  'readOnly'?: (boolean);
  'init'?: (boolean);
  'mounts'?: (_tallship_v1_MountInput)[];
  'secrets'?: (_tallship_v1_FileReferenceInput)[];
  'configs'?: (_tallship_v1_FileReferenceInput)[];
  'healthCheck'?: (_tallship_v1_HealthCheckInput);
  'capAdd'?: (string)[];
  'capDrop'?: (string)[];
  'sysctls'?: ({[key: string]: string});
  'ulimits'?: (_tallship_v1_UlimitInput)[];
  /**
   * `name:address` lines for /etc/hosts.
   */
  'extraHosts'?: (string)[];
  'dns'?: (_tallship_v1_DnsConfigInput);
  'privileged'?: (boolean);
  /**
   * `/dev/x[:/dev/y[:rwm]]`, as `docker run --device`.
   */
  'devices'?: (string)[];
  /**
   * `no-new-privileges`, `seccomp=unconfined`, …
   */
  'securityOpt'?: (string)[];
  /**
   * 0: 64 MiB.
   */
  'shmSizeBytes'?: (number | string | Long);
  /**
   * Credentials for the image's registry, base64 of Docker's auth JSON; empty: the node's own configuration.
   */
  'registryAuth'?: (string);
  'oomScoreAdj'?: (number);
  /**
   * `host`, or `service:<name>` to join a task of that service on the same node. Empty: private.
   */
  'pidMode'?: (string);
  /**
   * As `pid_mode`, and also `shareable` or `none`.
   */
  'ipcMode'?: (string);
  /**
   * `none`, or `service:<name>` to join a task of that service on the same node. Empty: TaskSpec.networks applies.
   */
  'networkMode'?: (string);
  /**
   * `<service name>[:ro|:rw]`: mounts the volumes and binds of a task of that service on the same node.
   */
  'volumesFrom'?: (string)[];
  /**
   * `always`, `never`, `missing`, `build` or `refresh`. Empty: a tag without a digest is checked when a task starts.
   */
  'pullPolicy'?: (string);
  /**
   * With `refresh`: pull again when the last pull is older than this.
   */
  'pullRefreshMs'?: (number | string | Long);
  /**
   * `os/arch[/variant]` of the image to run. Empty: the node's.
   */
  'platform'?: (string);
  /**
   * Drops the image's entrypoint when `command` is empty.
   */
  'clearEntrypoint'?: (boolean);
  /**
   * Drops the image's command when `args` is empty.
   */
  'clearCommand'?: (boolean);
  'domainname'?: (string);
  'annotations'?: ({[key: string]: string});
  /**
   * `host` or empty.
   */
  'utsMode'?: (string);
  /**
   * `host` or empty.
   */
  'usernsMode'?: (string);
  /**
   * `host`, `private`, or empty for the runtime's default.
   */
  'cgroupnsMode'?: (string);
  'cgroupParent'?: (string);
  /**
   * For example `c 1:3 rwm`.
   */
  'deviceCgroupRules'?: (string)[];
  /**
   * For example `nvidia.com/gpu=all`.
   */
  'cdiDevices'?: (string)[];
  'storageOptions'?: ({[key: string]: string});
  /**
   * For example `80/tcp`. Added to the image's exposed ports; proxies read them.
   */
  'exposedPorts'?: (string)[];
  'cgroupLimits'?: (_tallship_v1_CgroupLimitsInput);
  /**
   * Run in order after the container starts. A failure fails the task.
   */
  'postStart'?: (_tallship_v1_HookInput)[];
  /**
   * Run in order before the container is sent its stop signal.
   */
  'preStop'?: (_tallship_v1_HookInput)[];
  /**
   * Run in order before the container starts, each in a temporary container with the same mounts and networks.
   */
  'preStart'?: (_tallship_v1_HookInput)[];
  /**
   * `<image>@<digest of its content manifest>` for an image that the cluster stores itself. Nodes fetch it from each other instead
   * of pulling it. It has no effect once `image` differs from the name given here.
   */
  'imageContent'?: (string);
}

export interface ContainerSpec {
  /**
   * Reference as the user wrote it.
   */
  'image': (string);
  /**
   * Replaces the image's entrypoint when not empty.
   */
  'command': (string)[];
  /**
   * Replaces the image's command when not empty.
   */
  'args': (string)[];
  /**
   * `NAME=value`.
   */
  'env': (string)[];
  'workingDir': (string);
  /**
   * `name`, `uid`, `uid:gid`.
   */
  'user': (string);
  'groups': (string)[];
  /**
   * Templates `{{.Node.Hostname}}`, `{{.Service.Name}}`, `{{.Task.Slot}}` … are filled in per task, here, in env and in mounts.
   */
  'hostname': (string);
  'labels': ({[key: string]: string});
  'stopSignal': (string);
  /**
   * 10000 when absent.
   */
  'stopGraceMs'?: (number);
  'tty': (boolean);
  'openStdin': (boolean);
  'readOnly': (boolean);
  'init'?: (boolean);
  'mounts': (_tallship_v1_Mount)[];
  'secrets': (_tallship_v1_FileReference)[];
  'configs': (_tallship_v1_FileReference)[];
  'healthCheck'?: (_tallship_v1_HealthCheck);
  'capAdd': (string)[];
  'capDrop': (string)[];
  'sysctls': ({[key: string]: string});
  'ulimits': (_tallship_v1_Ulimit)[];
  /**
   * `name:address` lines for /etc/hosts.
   */
  'extraHosts': (string)[];
  'dns': (_tallship_v1_DnsConfig);
  'privileged': (boolean);
  /**
   * `/dev/x[:/dev/y[:rwm]]`, as `docker run --device`.
   */
  'devices': (string)[];
  /**
   * `no-new-privileges`, `seccomp=unconfined`, …
   */
  'securityOpt': (string)[];
  /**
   * 0: 64 MiB.
   */
  'shmSizeBytes': (number);
  /**
   * Credentials for the image's registry, base64 of Docker's auth JSON; empty: the node's own configuration.
   */
  'registryAuth': (string);
  'oomScoreAdj'?: (number);
  /**
   * `host`, or `service:<name>` to join a task of that service on the same node. Empty: private.
   */
  'pidMode': (string);
  /**
   * As `pid_mode`, and also `shareable` or `none`.
   */
  'ipcMode': (string);
  /**
   * `none`, or `service:<name>` to join a task of that service on the same node. Empty: TaskSpec.networks applies.
   */
  'networkMode': (string);
  /**
   * `<service name>[:ro|:rw]`: mounts the volumes and binds of a task of that service on the same node.
   */
  'volumesFrom': (string)[];
  /**
   * `always`, `never`, `missing`, `build` or `refresh`. Empty: a tag without a digest is checked when a task starts.
   */
  'pullPolicy': (string);
  /**
   * With `refresh`: pull again when the last pull is older than this.
   */
  'pullRefreshMs': (number);
  /**
   * `os/arch[/variant]` of the image to run. Empty: the node's.
   */
  'platform': (string);
  /**
   * Drops the image's entrypoint when `command` is empty.
   */
  'clearEntrypoint': (boolean);
  /**
   * Drops the image's command when `args` is empty.
   */
  'clearCommand': (boolean);
  'domainname': (string);
  'annotations': ({[key: string]: string});
  /**
   * `host` or empty.
   */
  'utsMode': (string);
  /**
   * `host` or empty.
   */
  'usernsMode': (string);
  /**
   * `host`, `private`, or empty for the runtime's default.
   */
  'cgroupnsMode': (string);
  'cgroupParent': (string);
  /**
   * For example `c 1:3 rwm`.
   */
  'deviceCgroupRules': (string)[];
  /**
   * For example `nvidia.com/gpu=all`.
   */
  'cdiDevices': (string)[];
  'storageOptions': ({[key: string]: string});
  /**
   * For example `80/tcp`. Added to the image's exposed ports; proxies read them.
   */
  'exposedPorts': (string)[];
  'cgroupLimits'?: (_tallship_v1_CgroupLimits);
  /**
   * Run in order after the container starts. A failure fails the task.
   */
  'postStart': (_tallship_v1_Hook)[];
  /**
   * Run in order before the container is sent its stop signal.
   */
  'preStop': (_tallship_v1_Hook)[];
  /**
   * Run in order before the container starts, each in a temporary container with the same mounts and networks.
   */
  'preStart': (_tallship_v1_Hook)[];
  /**
   * `<image>@<digest of its content manifest>` for an image that the cluster stores itself. Nodes fetch it from each other instead
   * of pulling it. It has no effect once `image` differs from the name given here.
   */
  'imageContent': (string);
}
