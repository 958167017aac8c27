import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { systemClock } from '../../../proto/base/index.ts';
import { openImageStore } from '../index.ts';

/**
 * Works on a store until it is killed: `busy-store.ts ROOT IMAGE...`. Says a line once the store is open. For tests of what a kill
 * at any moment leaves.
 */
const [root = '', ...names] = process.argv.slice(2);
const store = await openImageStore({ clock: systemClock, root });
process.stdout.write('open\n');
for (let round = 0; ; round++) {
  const images = await Promise.all(names.map((name) => store.pull(name)));
  const id = `c${round}`;
  const { path } = await store.prepareRoot(id, images[round % images.length]?.id ?? '');
  writeFileSync(join(path, 'written'), String(round));
  await store.commit(id, { reference: `made:${round}` });
  await store.removeRoot(id);
  await store.remove(`made:${round}`);
  for (const { id: image } of images) await store.remove(image, { force: true });
}
