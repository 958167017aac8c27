import { join } from 'node:path';
import { makeImage } from '../../deploy/stacks/make-image.ts';

/** `make-box.ts FILE`: the image that the end-to-end tests use as well, as an archive. */
const [file] = process.argv.slice(2);
if (file === undefined) throw new Error('an output file is required');
await makeImage(
  {
    name: 'test/box:1',
    programs: [],
    overlay: join(import.meta.dirname, '../e2e/box'),
    command: ['busybox', 'httpd', '-f', '-p', '80', '-h', '/www'],
  },
  file,
);
