/** The containers of one host: OCI bundles that crun runs, each under its own conmon. */
export { layerOf } from './files/layers.ts';
export { mergeImage } from './merge-image.ts';
export { makeName } from './generate-name.ts';
export { openRuntime } from './open-runtime.ts';
export type { RuntimeOptions } from './open-runtime.ts';
export { stopContainersForShutdown } from './lifecycle/shutdown.ts';
export { attributesOf } from './events.ts';
export { maskedPaths, readonlyPaths } from './oci/defaults.ts';
export { cgroupNamespace } from './oci/build-spec.ts';
export { readDeadline, uptimeMs, writeDeadline } from './lifecycle/watchdog.ts';
export { findRival, sharesData, type WriterVolumes } from './data/rival-writers.ts';
export type * from './config.ts';
export type * from './container.ts';
export type * from './runtime-port.ts';
export { signalNumber, type StopOptions } from './lifecycle/stop.ts';
export { findAppArmor } from './security/apparmor.ts';
export { cdiDeviceNames } from './resources/cdi.ts';
