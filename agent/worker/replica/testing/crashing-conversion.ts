/** `crashing-conversion.ts STATE-DIRECTORY POINT`: converts the volume `data`, and is killed at that point. */
import { data, TestNode } from './test-node.ts';

const [stateDirectory = '', point] = process.argv.slice(2);
const node = await TestNode.open(stateDirectory);
const { driver } = node.volumes;
const original = { ...driver };
const reach = (name: string): void => {
  if (name === point) process.kill(process.pid, 'SIGKILL');
};
driver.receive = async (tree, pass, streams) => {
  await original.receive(tree, pass, streams);
  reach(pass);
};
driver.exchange = (first, second) => {
  reach('before the switch');
  original.exchange(first, second);
  reach('after the switch');
  return true;
};
for (const isFinal of [false, true]) await node.run({ type: 'convert', volume: data, isFinal });
await node.volumes.close();
