export { Keyring } from './keyring.ts';
export { StateEncryption } from './state-encryption.ts';
export { SnapshotDirectory } from './snapshot-directory.ts';
