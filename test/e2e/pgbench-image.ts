import { dirname } from 'node:path';
import type { ImageRecipe } from '../../deploy/stacks/make-image.ts';
import { postgresImage } from './compose-project/images.ts';

/** The PostgreSQL image, with `pgbench` and `pg_amcheck`. */
export function pgbenchImage(): ImageRecipe {
  const base = postgresImage();
  const bin = dirname(base.programs[0] ?? '');
  return {
    ...base,
    programs: [...base.programs, `${bin}/pgbench`, `${bin}/pg_amcheck`],
    files: [...(base.files ?? []), `${dirname(bin)}/lib/amcheck.so`],
  };
}
