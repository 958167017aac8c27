/** `make-base-image.ts FILE` writes the archive of an image with PostgreSQL and curl. */
import { makeImage } from '../../deploy/stacks/make-image.ts';
import { pgbenchImage } from '../e2e/pgbench-image.ts';

const [file] = process.argv.slice(2);
const postgres = pgbenchImage();
if (file === undefined) throw new Error('usage: make-base-image.ts FILE');
await makeImage(
  { ...postgres, name: 'localhost:5000/postgres:15', programs: [...postgres.programs, '/usr/bin/curl'] },
  file,
);
