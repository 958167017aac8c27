export { createAuthority, type AuthorityOptions } from './authority.ts';
export { createToken } from './token.ts';
export {
  createCredential,
  findCredential,
  isCredentialValid,
  listCredentials,
  revokeCredential,
  updateCredential,
} from './client-credentials.ts';
export { startRootRotation } from './rotation.ts';
export { requireManagerVersion } from './manager-version.ts';
export { readRoots } from './roots.ts';
