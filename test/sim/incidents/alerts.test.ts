import { test } from 'node:test';
import { followRemedy } from '../../remedies/follow-remedy.ts';
import { Installation } from './installation.ts';

test('a receiver that is down', async (t) => {
  const cluster = await Installation.start(t);
  const first = (): unknown => cluster.sites.set('chat.test', () => ({ status: 200 }));
  first();
  await cluster.tsctl('cluster notify set chat https://chat.test/hook');
  cluster.sites.delete('chat.test');
  cluster.host(2).powerOff();
  await followRemedy(cluster, 'notify-failing', 'cluster notify test', { first, ends: true });
});

test('a receiver that refuses one kind of message', async (t) => {
  const cluster = await Installation.start(t);
  cluster.sites.set('chat.test', ({ body }) => ({ status: body.includes('"kind":"node-down"') ? 400 : 200 }));
  await cluster.tsctl('cluster notify set chat https://chat.test/hook');
  cluster.host(2).powerOff();
  await cluster.wait(90_000);
  cluster.programs.set('broken', { step: (run) => run.exit(1) });
  await cluster.deploy({ services: { web: { image: 'broken' } } }, { flags: '--detach' });
  await followRemedy(cluster, 'notify-failing', 'cluster notify show', { shows: /node2[^]*400|400[^]*node2/ });
});
