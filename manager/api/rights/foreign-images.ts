import type { CredentialScope } from '../../../proto/gen/tallship/v1/CredentialScope.ts';
import { imagesOf } from '../../../proto/model/content.ts';
import { imageNameOf, type ForeignImages } from '../../../proto/model/image-rights.ts';
import { hasStack } from '../../../proto/model/rights.ts';
import type { View } from '../../store/index.ts';
import { stackOfObject } from './ownership.ts';

/** The stacks and images of the services outside a scope, for `ownsImage`. */
export function foreignImages(view: View, scope: CredentialScope): ForeignImages {
  const services = view.list('SERVICE').filter((service) => !hasStack(scope, stackOfObject(view, service)));
  return {
    stacks: [...new Set(services.flatMap((service) => stackOfObject(view, service) ?? []))],
    names: [...new Set(services.flatMap(({ spec }) => imagesOf(spec.task.container)).map(imageNameOf))],
  };
}
