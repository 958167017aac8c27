/** The agent's interface to the kernel: system calls that Node lacks, child processes, files and outgoing HTTP. */
export { KernelError, returnFreeMemory } from './libc.ts';
export { createPipe, Descriptor, streamOf, tryLock } from './descriptors.ts';
export { killGroup, signalProcess, spawnPiped, spawnProcess } from './spawn.ts';
export type { Child, ChildExit, SpawnOptions } from './spawn.ts';
export { run, runOrThrow } from './run.ts';
export type { RunOptions, RunResult } from './run.ts';
export { hooksIn, runDnsHook, type Hooks } from './hooks.ts';
export { followLinks, requestMountFor } from './late-mounts.ts';
export { mount, mountFlags, mountInfo, unmount, unmountDisk } from './mount.ts';
export type { MountEntry, UnmountOptions } from './mount.ts';
export {
  fsyncPath,
  getAttribute,
  listAttributes,
  makeNode,
  parseJsonIfValid,
  readJsonIfValid,
  readTextIfReadable,
  replaceFileSync,
  setAttribute,
  splitDevice,
  unlinkNow,
  writeFileAtomic,
  writeFully,
  writeToFifo,
} from './files.ts';
export type { DeviceNode, FilePath } from './files.ts';
export { diskFileOptions, makeDiskFile } from './disk-file.ts';
export { download } from './download.ts';
export { readBody, Transport, type HttpRequest, type HttpResponse } from '../../proto/http/transport.ts';
export { exchangePaths } from './exchange-paths.ts';
export { readBootId } from './boot-id.ts';
export { isBtrfs, subvolumeAt, syncFileSystem, type Subvolume } from './subvolume.ts';
export { runStreaming, type ByteStreams } from './run-streaming.ts';
export { FastGunzip } from './fast-gunzip.ts';
export { createNamespace, deleteNamespace, inNamespace, isNamespace, userNamespaceOf } from './namespace.ts';
export { containerOwner, hostOwner } from './id-map.ts';
export type { IdMap, IdRange, Owner } from './id-map.ts';
export { subordinateIds } from './subordinate-ids.ts';
export { createOwnedNamespace, mountIdMapped, openUserNamespace } from './id-mapped.ts';
export { cgroupControllers, hasIpv6, hostFacts } from './facts.ts';
export type { CgroupController, CgroupMode, HostFacts } from './facts.ts';
export { connectDatagrams, connectPackets } from './packet-socket.ts';
export { findInside, openFlags, openInside, readInside, realPathInside } from './inside-root.ts';
export { endHolder, holdDescriptors, stopListening, takeHeld } from './holder.ts';
export { ArpSocket } from './arp.ts';
export { NeighbourDiscoverySocket } from './neighbour-discovery.ts';
export { ownInterfaces } from './own-interfaces.ts';
export type { BurstOptions, BurstResult } from './burst.ts';
export { EchoProbe } from './echo-probe.ts';
export { echoPacket, markAsProbe, notePathMtu, sendEchoes } from './echo.ts';
export { HandshakeReader, sendKeepAlives, type TcpConnection, type TcpEnd } from './tcp-probe.ts';
export { VxlanProbe, type VxlanSource, type VxlanTarget } from './vxlan-probe.ts';
export { processEnd } from './process-end.ts';
export { pathMtu } from './path-mtu.ts';
export { PacketTap } from './packet-tap.ts';
export type { PacketCondition, CapturedPacket } from './packet-tap.ts';
export { boundPort, openSocket } from './sockets.ts';
export type { BoundSocket, SocketOptions } from './sockets.ts';
export * from './netlink/index.ts';
export { prepareCgroupMove } from './cgroup-lock.ts';
export { lockCodeInMemory, useBackgroundCgroup } from './priority.ts';
export { errorCodeOf, hasErrorCode } from './errors.ts';
export { TimeSlice } from './time-slice.ts';
export { pollUntil, settlesWithin } from './wait.ts';

export { digestOf, digestOfStream, digestPattern, finishDigest } from './digest.ts';
export { hostPlatform, platformText, type Platform } from './platform.ts';
