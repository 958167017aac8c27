export { familiarName, registryOf } from '../../../proto/model/registry.ts';
