export { withDefaults } from '../../proto/rpc/protocol.ts';
