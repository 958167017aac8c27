import './no-route.ts';
import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import type { MockRequest, MockResponse } from './mock-cloud.ts';
import { loadMock, loadMocks } from './mocks.ts';
import { skipSleeps, Trial } from './trial.ts';

skipSleeps();

const destroy = 'destroy --group shop --delete-data';
const isAboutPlacement = ({ url, body }: MockRequest): boolean =>
  /placement|availabilitySet/i.test(url.pathname + body);
const create = async (trial: Trial, rest: string): Promise<string> =>
  (await trial.run(`create ${trial.place} --group shop ${rest}`)).err;
const sizes = ({ cloud }: Trial): number[] => cloud.placements().map((vms) => vms.length);

function refuse(trial: Trial, matches: (request: MockRequest) => boolean, response?: MockResponse): void {
  const refusal = response ?? trial.cloud.refusal('rights', 'no right to placement groups or availabilitySets');
  trial.server.intercept = async (request, handle) => (matches(request) ? refusal : handle());
}

async function expectCleanDestroy(trial: Trial): Promise<void> {
  await trial.run(destroy);
  assert.deepEqual(await trial.cloud.resources(), []);
}

const aws = await loadMock('aws');

for (const { driver, start, skip = false } of await loadMocks(['hetzner', 'aws', 'azure'])) {
  const expected = { hetzner: [10, 10], aws: [7, 7, 6], azure: [20] }[driver];
  describe(`placement at ${driver}`, { skip }, () => {
    it('spreads 20 VMs as far as the provider can, and reuses the place of a deleted VM', async () => {
      await using trial = await Trial.start(start);
      assert.doesNotMatch(await create(trial, 'vm1 vm2 vm3'), /physical host|fault domains|continuing/);
      await trial.run('destroy --delete-data vm2');
      await trial.run('stop vm3');
      const err = await create(trial, Array.from({ length: 18 }, (_, index) => `vm${index + 4}`).join(' '));
      assert.match(err, /may share a physical host: \(vm1, vm3, vm4|more VMs \(20\) than fault domains \(3\)/);
      assert.deepEqual(sizes(trial), expected);
      await expectCleanDestroy(trial);
    });

    it('creates and destroys VMs without the permission', async () => {
      await using trial = await Trial.start(start);
      // Every Hetzner token can read everything in its project.
      refuse(trial, (request) => isAboutPlacement(request) && (driver !== 'hetzner' || trial.cloud.isWrite(request)));
      assert.match(await create(trial, 'vm1 vm2'), /no right.*; continuing without[^]*vm\d, vm\d are in no /);
      assert.deepEqual(sizes(trial), []);
      await expectCleanDestroy(trial);
    });

    it('spreads the new VMs of a group that was created without placement, and names the old one', async () => {
      await using trial = await Trial.start(start);
      refuse(trial, (request) => isAboutPlacement(request) && trial.cloud.isWrite(request));
      await create(trial, 'vm1');
      trial.heal();
      assert.match(await create(trial, 'vm1 vm2 vm3'), /^vm1 is in no /m);
      assert.deepEqual(trial.cloud.placements().flat().sort(), ['shop-vm2', 'shop-vm3']);
      await expectCleanDestroy(trial);
    });
  });
}

it('creates a VM that Hetzner cannot place in the placement group', async () => {
  await using trial = await Trial.start((await loadMock('hetzner')).start);
  const response = { status: 422, body: { error: { code: 'placement_error', message: 'no host' } } };
  refuse(trial, (request) => isAboutPlacement(request) && request.body.includes('shop-vm2'), response);
  assert.match(await create(trial, 'vm1 vm2 vm3'), /^vm2 is in no placement group/m);
  assert.deepEqual(trial.cloud.placements(), [['shop-vm1', 'shop-vm3']]);
});

it("creates a VM of a size that Azure's availability set does not offer", async () => {
  await using trial = await Trial.start((await loadMock('azure')).start);
  await create(trial, 'vm1');
  assert.match(await create(trial, '--size Standard_D4s_v5 vm2'), /does not offer Standard_D4s_v5[^]*vm2 is in no/);
  assert.deepEqual(sizes(trial), [1]);
});

it('says that DigitalOcean cannot spread VMs', async () => {
  await using trial = await Trial.start((await loadMock('digitalocean')).start);
  assert.match(await create(trial, 'vm1 vm2'), /may share a physical host/);
});

describe('placement groups at AWS', { skip: aws.skip ?? false }, () => {
  it('does not launch a VM again that was launched outside the placement group and is not listed yet', async () => {
    await using trial = await Trial.start(aws.start);
    refuse(trial, ({ body }) => body.includes('Placement.GroupName'));
    await create(trial, 'vm1');
    let isListed = false;
    const empty = { status: 200, body: '<DescribeInstancesResponse><reservationSet/></DescribeInstancesResponse>' };
    refuse(
      trial,
      ({ body }) => !(isListed ||= body.includes('RunInstances')) && body.includes('DescribeInstances&'),
      empty,
    );
    assert.match(await create(trial, 'vm1 vm2'), /creating vm1, vm2[^]*vm1 is in no placement group/);
    assert.deepEqual(trial.states(), ['vm1 running', 'vm2 running']);
  });

  it('names a placement group that the credentials cannot see when its VMs are destroyed', async () => {
    await using trial = await Trial.start(aws.start);
    await create(trial, 'vm1');
    refuse(trial, isAboutPlacement);
    assert.match((await trial.run(destroy)).err, /tallship-shop-1.*ec2:DescribePlacementGroups/);
    assert.deepEqual(await trial.cloud.resources(), ['placement group tallship-shop-1']);
  });
});
