import { join } from 'node:path';
import { stacksDirectory } from '../../location.ts';
import type { ImageRecipe } from '../make-image.ts';

const serveDirectory = ['busybox', 'httpd', '-f', '-v', '-p', '8080', '-h', '/www'];

/** The shop's images. Names are relative to the registry that they are pushed to. */
export const shopImages: readonly ImageRecipe[] = [
  {
    name: 'shop/web:1',
    programs: [],
    overlay: join(stacksDirectory, 'shop/web'),
    command: serveDirectory,
    exposedPorts: ['8080/tcp'],
  },
  {
    name: 'shop/api:1',
    programs: [],
    overlay: join(stacksDirectory, 'shop/api'),
    command: serveDirectory,
    exposedPorts: ['8080/tcp'],
  },
  {
    name: 'shop/redis:1',
    programs: ['redis-server', 'redis-cli'],
    overlay: join(stacksDirectory, 'shop/redis'),
    command: ['start-redis'],
    exposedPorts: ['6379/tcp'],
  },
];
