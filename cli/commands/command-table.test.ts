import assert from 'node:assert/strict';
import { registerHooks } from 'node:module';
import { test } from 'node:test';
import { Context } from '../context.ts';
import { commandTable } from './command-table.ts';

test('verbs for one host start without gRPC, which takes longer to load than all the rest', async () => {
  const loaded: string[] = [];
  const hooks = registerHooks({
    resolve: (name, context, next) => {
      loaded.push(name);
      return next(name, context);
    },
  });
  for (const { load, onHost } of Object.values(commandTable)) if (onHost) (await load())(new Context({} as never));
  hooks.deregister();
  assert.ok(loaded.includes('./container/list.ts'));
  assert.ok(!loaded.includes('@grpc/grpc-js'));
});
