/** The agent's interface to the kernel: system calls that Node lacks, child processes, files and outgoing HTTP. */
export { KernelError, returnFreeMemory } from './libc.ts';
export { createPipe, Descriptor, streamOf, tryLock } from './descriptors.ts';
export { killGroup, signalProcess, spawnPiped, spawnProcess } from './processes/spawn.ts';
export type { Child, ChildExit, SpawnOptions } from './processes/spawn.ts';
export { run, runOrThrow } from './processes/run.ts';
export type { RunOptions, RunResult } from './processes/run.ts';
export { hooksIn, runDnsHook, type Hooks } from './hooks.ts';
export { followLinks, requestMountFor } from './mounts/late-mounts.ts';
export { mount, mountFlags, mountInfo, unmount, unmountDisk } from './mounts/mount.ts';
export { mountOpenFile, mountPrivately, mountWithoutLinks, removeMountPoints } from './mounts/open-file.ts';
export type { MountEntry, UnmountOptions } from './mounts/mount.ts';
export {
  fsyncPath,
  getAttribute,
  listAttributes,
  makeNode,
  parseJsonIfValid,
  readJsonIfValid,
  readSmallFile,
  readTextIfReadable,
  replaceFileSync,
  setAttribute,
  splitDevice,
  unlinkNow,
  writeFileAtomic,
  writeJsonWithSpare,
  writeSmallFile,
  writeFully,
  writeToFifo,
} from './files.ts';
export { importedStacks } from './imported-stacks.ts';
export type { DeviceNode, FilePath } from './files.ts';
export { diskFileOptions, makeDiskFile } from './mounts/disk-file.ts';
export { download } from './download.ts';
export { readBody, Transport, type HttpRequest, type HttpResponse } from '../../proto/http/transport.ts';
export { exchangePaths } from './exchange-paths.ts';
export { readBootId } from './boot-id.ts';
export { isBtrfs, subvolumeAt, syncFileSystem, tryDeleteSubvolume, type Subvolume } from './mounts/subvolume.ts';
export { runStreaming, type ByteStreams } from './processes/run-streaming.ts';
export { FastGunzip } from './fast-gunzip.ts';
export { createNamespace, deleteNamespace, inNamespace, isNamespace, userNamespaceOf } from './namespace.ts';
export { containerOwner, hostOwner } from './id-map.ts';
export type { IdMap, IdRange, Owner } from './id-map.ts';
export { subordinateIds } from './subordinate-ids.ts';
export { createOwnedNamespace, mountIdMapped, openUserNamespace } from './mounts/id-mapped.ts';
export { cgroupControllers, hasIpv6, hostFacts } from './facts.ts';
export type { CgroupController, CgroupMode, HostFacts } from './facts.ts';
export { connectDatagrams, connectPackets } from './network/packet-socket.ts';
export { findInside, openFlags, openInside, openWithoutLinks, readInside, realPathInside } from './inside-root.ts';
export { endHolder, holdDescriptors, stopListening, takeHeld } from './processes/descriptor-holder.ts';
export { ArpSocket } from './network/arp.ts';
export { NeighbourDiscoverySocket } from './network/neighbour-discovery.ts';
export { ownInterfaces } from './network/own-interfaces.ts';
export type { BurstOptions, BurstResult } from './network/burst.ts';
export { EchoProbe } from './network/echo-probe.ts';
export { deferHandshakeAck, echoPacket, markAsProbe, notePathMtu, sendEchoes } from './network/echo.ts';
export {
  HandshakeReader,
  provokeResets,
  sendKeepAlives,
  type TcpConnection,
  type TcpEnd,
} from './network/tcp-probe.ts';
export { VxlanProbe, type VxlanSource, type VxlanTarget } from './network/vxlan-probe.ts';
export { processEnd } from './processes/process-end.ts';
export { pathMtu } from './network/path-mtu.ts';
export { FrameSocket } from './network/frame-socket.ts';
export { PacketTap } from './network/packet-tap.ts';
export type { PacketCondition, CapturedPacket } from './network/packet-tap.ts';
export { boundPort, openSocket, ownListeners } from './network/sockets.ts';
export type { BoundSocket, SocketOptions } from './network/sockets.ts';
export * from './netlink/index.ts';
export { prepareCgroupMove } from './processes/cgroup-lock.ts';
export { lockCodeInMemory, useBackgroundCgroup } from './processes/priority.ts';
export { errorCodeOf, hasErrorCode } from './errors.ts';
export { writeBackInRanges } from './write-back.ts';
export { TimeSlice } from './time-slice.ts';
export { pollUntil, settlesWithin } from './wait.ts';

export { digestOf, digestOfStream, digestPattern, finishDigest } from './digest.ts';
export { hostPlatform, platformText, type Platform } from './platform.ts';
