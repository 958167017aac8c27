import { Option, type Command } from 'commander';
import type { ServiceSpec } from '../../../../proto/gen/tallship/v1/ServiceSpec.ts';
import type { Service } from '../../../../proto/model/index.ts';
import { withPinFlag, type PinFlags } from '../../service/pin-image.ts';

export interface ResolveFlags {
  /**
   * When image tags are resolved to digests. The default is like `always`, but a service that holds its image keeps it. With `pulled`, a
   * service with data also moves only to an image that `compose pull` has fetched. `missing` is like `changed`, but a service with data also
   * keeps its image through `compose down`.
   */
  readonly resolvePolicy?: 'always' | 'pulled' | 'missing' | 'changed' | 'never';
}

/** Converts the value of Compose's `--pull` to the flags of a deploy. */
export function pullFlagsOf(pull: string | undefined): PinFlags & ResolveFlags {
  const given = pull === 'missing' ? 'missing' : 'always';
  return { resolveImage: true, resolvePolicy: pull === undefined ? 'pulled' : given, noLookupFlag: '--pull missing' };
}

/** Adds `--resolve-image` and `--no-resolve-image`. Both `--resolve-image never` and `--no-resolve-image` set `resolveImage` to false. */
export function withResolveFlags(command: Command): Command {
  const description = "when a service gets its tag's newest image (default: always, unless it holds its image)";
  const option = new Option('--resolve-image <when>', description).choices(['always', 'changed', 'never']);
  // Give this option another name, because commander would store `--resolve-image` and `--no-resolve-image` in the same value.
  option.name = () => 'resolve-policy';
  return withPinFlag(command)
    .addOption(option)
    .hook('preAction', () => {
      if (command.opts<ResolveFlags>().resolvePolicy === 'never') command.setOptionValue('resolveImage', false);
    });
}

/** Gives a service the digest that it is deployed with, if the policy allows and its image name is unchanged. Returns whether it did. */
export async function keepDeployedImage(
  { name, task }: ServiceSpec,
  deployed: Promise<readonly Service[]>,
  { resolvePolicy = 'always' }: ResolveFlags,
): Promise<boolean> {
  if (resolvePolicy === 'always' || resolvePolicy === 'pulled') return false;
  const current = (await deployed).find(({ spec }) => spec.name === name)?.spec.task;
  if (current?.container.image.split('@')[0] !== task.container.image) return false;
  if (current.container.platform !== task.container.platform) return false;
  task.container.image = current.container.image;
  if (task.placement.platforms.length === 0) task.placement.platforms = current.placement.platforms;
  return true;
}
