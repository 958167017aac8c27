import assert from 'node:assert/strict';
import { test } from 'node:test';
import { pushImage } from '../../../deploy/stacks/push-image.ts';
import { closeReaderHosts } from '../guides/reader.ts';
import { importCommand, ImportHosts, skip } from './hosts.ts';
import { notesImage } from './notes-app.ts';

test('an imported service with data keeps its image until the command in the plan', { skip }, async (t) => {
  const hosts = await ImportHosts.open('held', 1);
  t.after(() => closeReaderHosts(hosts.cluster));
  const image = await pushImage(hosts.cluster.lab, { ...notesImage, environment: ['RELEASE=1'] });
  const file = { services: { db: { image, volumes: ['data:/data'] } }, volumes: { data: {} } };
  await hosts.writeProject('shop', { 'compose.yaml': JSON.stringify(file) });
  await hosts.onOld('compose up -d');
  await pushImage(hosts.cluster.lab, { ...notesImage, environment: ['RELEASE=2'] });
  assert.match(
    await hosts.shell(importCommand),
    /shop_db has data, so deploys keep its image until you change the tag/,
  );
  const release = (): Promise<string> => hosts.shell(`tsctl stack exec db sh -c 'echo $RELEASE' 2>/dev/null`);
  const plan = await hosts.shell('tsctl stack deploy');
  assert.equal(await release(), '1\n');
  await hosts.followAdvice(/shop_db: keeps its image; .*/.exec(plan)?.[0] ?? assert.fail(plan));
  assert.equal(await release(), '2\n');
});
