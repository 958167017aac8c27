import { readFileSync } from 'node:fs';
import { availableParallelism, hostname, machine, release, totalmem, version as kernelVersion } from 'node:os';
import { familiarName } from '../../proto/model/images/registry.ts';
import { diskAccountType } from '../../proto/model/data/disk-account.ts';
import { commit } from '../../proto/base/version.ts';
import * as z from 'zod';
import { parseNodeResources } from '../../proto/model/services/generic-resources.ts';
import { hostPlatform } from '../build/index.ts';
import type { CacheRecord } from '../build/types.ts';
import { parseRegistryAuth } from '../image/index.ts';
import { isRunning } from './containers/show.ts';
import { showSummary } from './containers/list.ts';
import { runtimeNames, type ApiContext } from './context.ts';
import { accountForDisks } from './disk-account.ts';
import { defined } from './defined.ts';
import type { Exchange } from './http/exchange.ts';
import { fromRegistry } from './images/registry.ts';
import { showImageSummary } from './images/show.ts';
import { genericResources } from './mapping/service.ts';
import { builtInDrivers, pluginRoutes } from './plugins.ts';
import { bindRoutes, type Routes } from './http/bind-routes.ts';
import { text } from './schema.ts';
import { anyScope } from './scope-rules.ts';
import { showVolume } from './volumes.ts';
import { apiVersion, atLeast, minimumApiVersion } from './version.ts';

export function systemRoutes(context: ApiContext): Routes {
  const routes = bindRoutes(context, {
    'GET /_ping read-only': [anyScope, (_, exchange) => ping(exchange)],
    'HEAD /_ping': (_, exchange) => ping(exchange),
    'GET /version read-only': [anyScope, (_, exchange) => exchange.send(200, showVersion(context))],
    'GET /info read-only': (_, exchange) => exchange.send(200, showInfo(context, exchange.version)),
    'GET /system/df read-only': diskUsage,
    'POST /auth': login,
    'GET /distribution/{name...}/json read-only': [anyScope, describeRemote],
  });
  return [...routes, ...pluginRoutes];
}

/** Answers `/_ping`, from whose headers clients negotiate the API version and the builder. */
export function ping(exchange: Exchange, swarm = 'inactive'): void {
  const headers = {
    'Builder-Version': '2',
    Swarm: swarm,
    'Cache-Control': 'no-cache, no-store, must-revalidate',
    Pragma: 'no-cache',
  };
  exchange.stream('text/plain; charset=utf-8', 200, { ...headers, 'Content-Length': '2' }).end('OK');
}

function showVersion({ host }: ApiContext): object {
  const details = {
    ApiVersion: apiVersion,
    Arch: hostPlatform.architecture,
    GitCommit: commit ?? '',
    KernelVersion: release(),
    MinAPIVersion: minimumApiVersion,
    Os: 'linux',
  };
  return {
    Platform: { Name: 'Tallship' },
    Components: [{ Name: 'Engine', Version: host.version, Details: { ...details, Experimental: 'false' } }],
    Version: host.version,
    ...details,
    GoVersion: '',
    BuildTime: '',
  };
}

function operatingSystem(): string {
  try {
    return /^PRETTY_NAME="?([^"\n]*)/m.exec(readFileSync('/etc/os-release', 'utf8'))?.[1] ?? 'Linux';
  } catch {
    return 'Linux';
  }
}

/** The value of a proxy environment variable, with any username and password masked. */
function proxy(name: string): string {
  const value = process.env[name] ?? process.env[name.toLowerCase()] ?? '';
  return value.replace(/\/\/[^/@]+@/, '//xxxxx:xxxxx@');
}

export function showInfo({ runtime, images, host, clock }: ApiContext, version: string): object {
  const containers = runtime.list();
  return {
    ID: host.id,
    Containers: containers.length,
    ContainersRunning: containers.filter((one) => isRunning(one) && one.status !== 'paused').length,
    ContainersPaused: containers.filter(({ status }) => status === 'paused').length,
    ContainersStopped: containers.filter((one) => !isRunning(one)).length,
    Images: images.list({ all: true }).length,
    Driver: host.storageDriver,
    DriverStatus: [],
    Plugins: { ...builtInDrivers, Authorization: null },
    MemoryLimit: host.cgroupControllers.includes('memory'),
    SwapLimit: host.cgroupControllers.includes('memory'),
    CpuCfsPeriod: host.cgroupControllers.includes('cpu'),
    CpuCfsQuota: host.cgroupControllers.includes('cpu'),
    CPUShares: host.cgroupControllers.includes('cpu'),
    CPUSet: host.cgroupControllers.includes('cpuset'),
    PidsLimit: host.cgroupControllers.includes('pids'),
    // A Tallship extension that announces support for bandwidth limits. An agent that does not report it ignores those limits.
    BandwidthLimit: true,
    InterfaceNames: true,
    IPv4Forwarding: true,
    // Older Docker CLIs print a warning if these two fields are missing.
    ...(atLeast(version, '1.50') ? {} : { BridgeNfIptables: true, BridgeNfIp6tables: true }),
    Debug: false,
    NFd: 0,
    // Only cgroup v1 can disable the OOM killer.
    OomKillDisable: host.cgroupVersion === '1' && host.cgroupControllers.includes('memory'),
    NGoroutines: 0,
    SystemTime: new Date(clock.now()).toISOString(),
    LoggingDriver: host.logDriver,
    CgroupDriver: 'cgroupfs',
    CgroupVersion: host.cgroupVersion,
    NEventsListener: 0,
    KernelVersion: release(),
    OperatingSystem: operatingSystem(),
    OSVersion: kernelVersion(),
    OSType: 'linux',
    Architecture: machine(),
    IndexServerAddress: host.indexServer ?? '',
    RegistryConfig: {
      InsecureRegistryCIDRs: ['::1/128', '127.0.0.0/8'],
      IndexConfigs: Object.fromEntries(
        host.insecureRegistries.map((Name) => [Name, { Name, Mirrors: [], Secure: false, Official: false }]),
      ),
      Mirrors: host.mirrors,
    },
    NCPU: availableParallelism(),
    MemTotal: totalmem(),
    GenericResources: null,
    ...genericResources.write(parseNodeResources(host.genericResources ?? []).resources, {}),
    DockerRootDir: host.rootDirectory,
    HttpProxy: proxy('HTTP_PROXY'),
    HttpsProxy: proxy('HTTPS_PROXY'),
    NoProxy: proxy('NO_PROXY'),
    Name: hostname(),
    Labels: host.labels,
    ExperimentalBuild: false,
    ServerVersion: host.version,
    Runtimes: Object.fromEntries(runtimeNames(host).map((name) => [name, { path: host.runtime }])),
    DefaultRuntime: host.runtime,
    Swarm: {
      NodeID: '',
      NodeAddr: '',
      LocalNodeState: 'inactive',
      ControlAvailable: false,
      Error: '',
      RemoteManagers: null,
    },
    LiveRestoreEnabled: true,
    Isolation: '',
    InitBinary: 'tini',
    ContainerdCommit: { ID: '' },
    RuncCommit: { ID: '' },
    InitCommit: { ID: '' },
    SecurityOptions: [...(host.hasAppArmor ? ['name=apparmor'] : []), 'name=seccomp,profile=builtin'],
    CDISpecDirs: ['/etc/cdi', '/var/run/cdi'],
    Warnings: null,
  };
}

async function diskUsage(context: ApiContext, exchange: Exchange): Promise<void> {
  const types = exchange.query.getAll('type');
  if (types.includes(diskAccountType)) {
    const paths = { stateDirectory: context.host.rootDirectory, snapshotRoot: context.volumes.pool?.snapshotRoot };
    exchange.send(200, { Disks: await accountForDisks(paths, exchange.signal) });
    return;
  }
  const wants = (type: string): boolean => types.length === 0 || types.includes(type);
  const usage = await context.images.diskUsage();
  const sizes = new Map(usage.roots.map(({ containerId, bytes }) => [containerId, bytes]));
  const images = usage.images.flatMap(({ id, sharedSize, containers }) => {
    const image = context.images.resolve(id);
    return image === undefined ? [] : [showImageSummary(image, { containers, sharedSize, version: exchange.version })];
  });
  exchange.send(200, {
    ...(wants('image') ? { LayersSize: usage.layersBytes, Images: images } : {}),
    ...(wants('container')
      ? { Containers: context.runtime.list().map((container) => showSummary(context, container, sizes)) }
      : {}),
    ...(wants('volume') ? { Volumes: await volumeSizes(context) } : {}),
    ...(wants('build-cache') ? { BuildCache: (await context.builder.cache.usage()).map(showCacheEntry) } : {}),
  });
}

function volumeSizes({ volumes }: ApiContext): Promise<object[]> {
  return Promise.all(
    volumes.list().map(async (volume) => ({
      ...showVolume(volume),
      UsageData: { RefCount: volumes.users(volume.name).length, Size: await volumes.size(volume.name) },
    })),
  );
}

function showCacheEntry(record: CacheRecord): object {
  const { id, type, description, inUse, shared, bytes, createdMs, lastUsedMs, usageCount } = record;
  return {
    ID: id,
    Parents: null,
    Type: type,
    Description: description,
    InUse: inUse,
    Shared: shared,
    Size: bytes,
    CreatedAt: new Date(createdMs).toISOString(),
    LastUsedAt: new Date(lastUsedMs).toISOString(),
    UsageCount: usageCount,
  };
}

const loginBody = z.object({ username: text, password: text, serveraddress: text, identitytoken: text });

async function login({ images }: ApiContext, exchange: Exchange): Promise<void> {
  const { username, password, serveraddress = '', identitytoken } = await exchange.json(loginBody);
  const registry = serveraddress.replace(/^https?:\/\//, '').replace(/\/.*$/, '');
  await fromRegistry(images.checkLogin(registry, defined({ username, password, token: identitytoken || undefined })));
  exchange.send(200, { Status: 'Login Succeeded', IdentityToken: '' });
}

async function describeRemote({ images }: ApiContext, exchange: Exchange): Promise<void> {
  const auth = parseRegistryAuth(exchange.header('x-registry-auth'));
  const withConfig = exchange.flag('config');
  // Wait for the end of an outage only if the client says that it needs the answer. Other clients deploy by tag when the lookup fails.
  const isOptional = !withConfig && !exchange.flag('required');
  const { mediaType, digest, size, platforms, config } = await fromRegistry(
    images.describeRemote(familiarName(exchange.parameter('name')), defined({ auth, withConfig, isOptional })),
  );
  // `Config` is a Tallship extension. It omits the image's environment and command, because read-only clients may call this route.
  const Config = config && { ExposedPorts: config.ExposedPorts, Volumes: config.Volumes };
  exchange.send(200, { Descriptor: { mediaType, digest, size }, Platforms: platforms, Config });
}
