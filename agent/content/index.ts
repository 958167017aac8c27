/** Built images and project files, stored by digest and shared between nodes. */
export { Content } from './content.ts';
export { parseManifest, requireTree } from './manifest.ts';
