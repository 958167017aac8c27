import { resolve } from 'node:path';

/** Whether tsctl runs from the sources. Otherwise it runs from `bin/` of a bundle: an npm install or a host's installation. */
export const isCheckout = import.meta.url.endsWith('.ts');

/** The root of the checkout or bundle. */
export const installRoot = resolve(import.meta.dirname, isCheckout ? '../..' : '..');
