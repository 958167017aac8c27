import assert from 'node:assert/strict';
import { TestLab, type TestHost } from '../../testing/lab.ts';
import { testNetwork, testNode, testRequest, testState, testTask } from '../../testing/policies.ts';
import type { SandboxRequest } from '../../types.ts';

const limited = testTask('limited', { host: 1, number: 11 });
const peer = testTask('peer', { host: 2, number: 12 });

/** By default, with the overlay addresses of the limited container. */
export function sandboxRequest(id: string, more: Partial<SandboxRequest>): SandboxRequest {
  return { ...testRequest(limited), containerId: id, containerName: id, ownMaster: false, ...more };
}

/** Two hosts with an overlay network. The second runs an unlimited container; the first has room for the one to be limited. */
export class ShapedLab extends TestLab {
  /** The overlay addresses of the limited container. */
  readonly limited = limited;
  /** The namespace of the unlimited container. */
  peer = '';

  get host(): TestHost {
    const [first] = this.hosts;
    assert.ok(first);
    return first;
  }

  async open(): Promise<void> {
    await this.start(2);
    for (const host of this.hosts) {
      await host.call('applyNodes', [1, 2].map(testNode));
      await host.call('applyNetwork', testNetwork(1), testState('net1', [limited, peer]));
    }
    this.peer = (await this.hosts[1]?.call('setUp', testRequest(peer)))?.namespacePath ?? '';
  }

  /** Sets up the container `limited` on the overlay, with `port` published on its host, and returns its namespace. */
  async run(port: number, more: Partial<SandboxRequest> = {}): Promise<string> {
    const binding = { containerPort: port, hostPort: port, hostIp: '' };
    const ports = (['tcp', 'udp'] as const).map((protocol) => ({ protocol, ...binding }));
    await this.host.call('tearDown', 'limited');
    return (await this.host.call('setUp', sandboxRequest('limited', { ports, ...more }))).namespacePath;
  }
}
