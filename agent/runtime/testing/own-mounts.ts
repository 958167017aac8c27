export { inOwnMounts } from '../../../proto/testing/own-mounts.ts';
