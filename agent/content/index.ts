export { Content } from './content.ts';
export { parseManifest, requireTree } from './manifest.ts';
