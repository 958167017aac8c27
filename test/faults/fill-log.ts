import { toAppError } from '../../proto/rpc/index.ts';
import type { Manager } from './manager.ts';

const writeBytes = 900 * 1024;
/** More than a manager's log has room for in the files that it has made ready. */
const writesMax = 24;
const answerTimeoutMs = 2500;

/** Fills the log by large configs that are removed at once, through the first of these managers that answers. */
export async function fillLog(managers: readonly Manager[], isEnough: () => Promise<boolean>): Promise<void> {
  let refusals = 0;
  for (let count = 0; count < writesMax && !(await isEnough()); count += 1) {
    const manager = managers[refusals % managers.length];
    // Another trouble may befall one manager; who refuses for want of room has told us so.
    if (manager !== undefined && !(await writeOnce(manager))) refusals += 1;
  }
}

async function writeOnce({ control }: Manager): Promise<boolean> {
  const spec = { name: `burden-${process.hrtime.bigint()}`, data: Buffer.alloc(writeBytes, 'x') };
  const options = { timeoutMs: answerTimeoutMs };
  try {
    const created = await control.change({ changes: [{ action: 'CREATE', object: { config: { spec } } }] }, options);
    const id = created.objects[0]?.config?.id ?? '';
    await control.change({ changes: [{ action: 'DELETE', object: { config: { id } } }] }, options);
    return true;
  } catch (error) {
    if (toAppError(error).code === 'invalid') throw error;
    return false;
  }
}
