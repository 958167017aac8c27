import assert from 'node:assert/strict';
import { rm, writeFile } from 'node:fs/promises';
import type { TestContext } from 'node:test';
import { formatVersion } from '../../../proto/model/cluster/format-version.ts';
import { startCliCluster, type CliCluster } from './cli-cluster.ts';

/** The stack `shop` with the service `app`, and a checkout whose files can come and go. */
export class Checkout {
  readonly cli: CliCluster;

  constructor(cli: CliCluster) {
    this.cli = cli;
  }

  static async start(t: TestContext, app: object, rest = {}, version = formatVersion): Promise<Checkout> {
    const checkout = new Checkout(await startCliCluster(version));
    t.after(() => checkout.cli.stop());
    await checkout.compose(app, rest);
    return checkout;
  }

  compose(app: object, rest = {}): Promise<void> {
    return this.write(
      'compose.yaml',
      JSON.stringify({ name: 'shop', services: { app: { image: 'app', ...app } }, ...rest }),
    );
  }

  write(name: string, text?: string): Promise<void> {
    const path = `${this.cli.directory}/${name}`;
    return text === undefined ? rm(path) : writeFile(path, text);
  }

  async run(line: string, expected = 0): Promise<string> {
    const { code, out, err } = await this.cli.tsctl(line);
    assert.equal(code, expected, `${line}: ${err}`);
    return out + err;
  }

  get container() {
    const service = this.cli.cluster.store.view().byName('SERVICE', 'shop_app');
    assert.ok(service);
    return service.spec.task.container;
  }
}
