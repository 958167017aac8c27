/** An upgrade of hosts that run the latest release. Other files start from earlier releases. */
import assert from 'node:assert/strict';
import { after, before, describe, it } from 'node:test';
import { client, expectFinishedUpgrade, hosts, latest, shop, skip, startRelease } from './latest-release.ts';

describe(`an upgrade from ${latest} under traffic`, { skip }, () => {
  before(async () => {
    await startRelease('latest');
    await client(`echo '${JSON.stringify(shop)}' >shop.yaml; echo hidden >secret
      $old stack env set -p shop GREETING=hello
      $old stack deploy -c shop.yaml shop
      $old task exec shop_files sh -c 'echo saved >/files/file'`);
  });
  after(() => hosts?.down());

  it('restarts no container, loses no write, and then has no way back', expectFinishedUpgrade);

  it('keeps the variables, secrets and volumes of a stack', async () => {
    await client('$new service update --force shop_files');
    const read = `$new task exec shop_files sh -c 'echo $GREETING; cat /run/secrets/key /files/file'`;
    assert.equal(await client(read), 'hello\nhidden\nsaved');
  });
});
