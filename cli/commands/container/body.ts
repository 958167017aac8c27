import type { ContainerCreateOptions, EndpointSettings, HostConfig } from 'dockerode';
import type { Mount as MountSpec } from '../../../proto/gen/tallship/v1/Mount.ts';
import type { MountInput } from '../../../proto/gen/tallship/v1/Mount.ts';
import { FieldFlags, type Flag } from '../shared/flags.ts';

/** The body of `POST /containers/create`, with the fields that `emptyBody` always sets. Durations are nanoseconds. */
export interface CreateBody extends Omit<ContainerCreateOptions, 'HostConfig'> {
  Image: string;
  Env: string[];
  Labels: Record<string, string>;
  ExposedPorts: Record<string, object>;
  Volumes: Record<string, object>;
  Tty: boolean;
  OpenStdin: boolean;
  StdinOnce: boolean;
  AttachStdin: boolean;
  AttachStdout: boolean;
  AttachStderr: boolean;
  HostConfig: HostBody;
  NetworkingConfig: { EndpointsConfig: Record<string, EndpointBody> };
}

export interface EndpointBody extends EndpointSettings {
  GwPriority?: number;
}

interface PortBinding {
  HostIp: string;
  HostPort: string;
}

export interface HostBody extends Omit<HostConfig, 'Mounts'> {
  Binds: string[];
  CgroupnsMode?: string;
  InboundBitsPerSecond?: number;
  OutboundBitsPerSecond?: number;
  Mounts: object[];
  PortBindings: Record<string, PortBinding[]>;
  CapAdd: string[];
  CapDrop: string[];
  Dns: string[];
  DnsOptions: string[];
  DnsSearch: string[];
  ExtraHosts: string[];
  GroupAdd: string[];
  Links: string[];
  SecurityOpt: string[];
  StorageOpt: Record<string, string>;
  Sysctls: Record<string, string>;
  Tmpfs: Record<string, string>;
  VolumesFrom: string[];
  LogConfig: { Type: string; Config: Record<string, string> };
  Annotations: Record<string, string>;
  Devices: { PathOnHost: string; PathInContainer: string; CgroupPermissions: string }[];
  DeviceCgroupRules: string[];
  DeviceRequests: { Driver: string; Count: number; DeviceIDs: string[]; Capabilities: string[][] }[];
  Ulimits: { Name: string; Soft: number; Hard: number }[];
  BlkioWeightDevice: { Path: string; Weight: number }[];
  BlkioDeviceReadBps: DeviceRate[];
  BlkioDeviceWriteBps: DeviceRate[];
  BlkioDeviceReadIOps: DeviceRate[];
  BlkioDeviceWriteIOps: DeviceRate[];
}

export interface DeviceRate {
  Path: string;
  Rate: number;
}

export function emptyBody(image: string): CreateBody {
  return {
    Image: image,
    Env: [],
    Labels: {},
    ExposedPorts: {},
    Volumes: {},
    Tty: false,
    OpenStdin: false,
    StdinOnce: false,
    AttachStdin: false,
    AttachStdout: false,
    AttachStderr: false,
    NetworkingConfig: { EndpointsConfig: {} },
    HostConfig: {
      Binds: [],
      Mounts: [],
      PortBindings: {},
      CapAdd: [],
      CapDrop: [],
      Dns: [],
      DnsOptions: [],
      DnsSearch: [],
      ExtraHosts: [],
      GroupAdd: [],
      Links: [],
      SecurityOpt: [],
      StorageOpt: {},
      Sysctls: {},
      Tmpfs: {},
      VolumesFrom: [],
      LogConfig: { Type: '', Config: {} },
      Annotations: {},
      Devices: [],
      DeviceCgroupRules: [],
      DeviceRequests: [],
      Ulimits: [],
      BlkioWeightDevice: [],
      BlkioDeviceReadBps: [],
      BlkioDeviceWriteBps: [],
      BlkioDeviceReadIOps: [],
      BlkioDeviceWriteIOps: [],
    },
  };
}

const mountTypes: Readonly<Record<MountSpec['type'], string>> = {
  VOLUME: 'volume',
  BIND: 'bind',
  TMPFS: 'tmpfs',
  IMAGE: 'image',
};

/** A `--mount` value in the Engine API's form. */
export function mountBody(mount: MountInput): object {
  const type = typeof mount.type === 'string' ? mountTypes[mount.type] : 'volume';
  const common = { Type: type, Source: mount.source ?? '', Target: mount.target, ReadOnly: mount.readOnly ?? false };
  if (type === 'bind') return { ...common, BindOptions: { Propagation: mount.propagation ?? '' } };
  if (type === 'image') return { ...common, ImageOptions: { Subpath: mount.subpath ?? '' } };
  if (type === 'tmpfs') {
    return { ...common, TmpfsOptions: { SizeBytes: Number(mount.tmpfsSizeBytes ?? 0), Mode: mount.tmpfsMode ?? 0 } };
  }
  return {
    ...common,
    VolumeOptions: {
      NoCopy: mount.noCopy ?? false,
      Labels: mount.volumeLabels ?? {},
      Subpath: mount.subpath ?? '',
      DriverConfig: { Name: mount.volumeDriver ?? '', Options: mount.volumeOptions ?? {} },
    },
  };
}

export type ContainerFlag = Flag<CreateBody>;

export const configFields = new FieldFlags((body: CreateBody) => body);
export const hostFields = new FieldFlags((body: CreateBody) => body.HostConfig);
