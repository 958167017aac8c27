import assert from 'node:assert/strict';
import { it, type TestContext } from 'node:test';
import type { Terminal as ManagerTerminal } from '../control-plane/terminal.ts';
import { installMachine } from '../machine/hooks.ts';
import type { Manager } from '../raft/manager.ts';
import type { WholeProgram } from './boot.ts';

installMachine();
const { WholeCluster } = await import('./whole.ts');
const { Terminal } = await import('../control-plane/terminal.ts');
const { createControl, guardServices, LeaderClient } = await import('../../../manager/api/index.ts');
const { noLogs } = await import('../../../manager/testing/no-logs.ts');

/** Runs `tsctl` against this manager's own store and Raft member. */
function terminalOn(t: TestContext, { process = assert.fail(), program }: Manager): ManagerTerminal {
  const { store, raft } = program as WholeProgram;
  const unused = (): never => assert.fail('a simulated manager has no tunnels, metrics or certificate');
  const Control = createControl({ store, raft, openTunnel: unused, readLogs: noLogs, readMetrics: unused });
  const leader = new LeaderClient(raft, unused);
  const terminal = new Terminal(process, guardServices({ Control }, { store, raft, leader }));
  t.after(() => terminal.close());
  return terminal;
}

it('a manager without a majority takes no writes, and catches up when the partition heals', async (t) => {
  const { managers } = new WholeCluster({ seed: 1, managers: 3, hosts: 0 });
  const { network } = managers;
  await managers.begin();
  // The followers form a majority only once they have learned that the third manager votes.
  await managers.run(1000);
  const old = managers.leader() ?? assert.fail();
  for (const { machine } of managers.managers.filter((manager) => manager !== old)) {
    network.line(old.machine, machine).isCut = true;
    network.line(machine, old.machine).isCut = true;
  }

  const refused = await terminalOn(t, old).run('service create --detach --name minority image:1');
  assert.notEqual(refused.code, 0);
  assert.match(refused.err, /the managers have no quorum/);
  const successor = managers.leader() ?? assert.fail();
  assert.notEqual(successor, old);
  const majority = terminalOn(t, successor);
  await majority.run('service create --detach --name majority image:1');
  assert.match((await majority.run('service ls')).out, /majority/);

  await managers.heal();
  assert.ifError(managers.violation);
  for (const { program } of managers.managers) {
    const services = (program as WholeProgram).store.view().list('SERVICE');
    assert.deepEqual(
      services.map(({ spec }) => spec.name),
      ['majority'],
    );
  }
});
