import { cipherOf } from '../../../proto/base/cipher.ts';
import { requireProcess } from '../machine/process.ts';
import type { ManagerOptions } from './manager.ts';

/** Encrypts each manager's disk and keeps rotating its key. Like the agent, it drops earlier keys as soon as `useKey` allows. */
export function withRotatingKeys(boot: ManagerOptions['boot']): ManagerOptions['boot'] {
  let count = 0;
  return async (context) => {
    const process = requireProcess();
    const { dataKeys } = context;
    if (dataKeys.length === 0) dataKeys.push('first key');
    const program = await boot({ ...context, options: { ...context.options, cipher: cipherOf(dataKeys) } });
    const rotate = async (): Promise<void> => {
      for (;;) {
        await process.wait(process.machine.world.between(0, 1000));
        count += 1;
        const key = `key ${count}`;
        dataKeys.unshift(key);
        await program.raft.useKey(key).then(
          () => dataKeys.splice(1),
          () => undefined,
        );
      }
    };
    void rotate();
    return program;
  };
}
