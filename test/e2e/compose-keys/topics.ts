import { renderReference } from '../../../cli/compose/convert/reference.ts';
import { schemaKeys } from '../../../cli/schema/validate.ts';
import { provenKeys, type Topic } from './check.ts';
import { dependenciesTopic, imagesTopic } from './images.ts';
import { networkTopic } from './network.ts';
import { processTopic } from './process.ts';
import { resourcesTopic } from './resources.ts';
import { rolloutTopic, schedulingTopic } from './scheduling.ts';
import { storageTopic } from './storage.ts';

/** What compose-keys.test.ts deploys, and what the reference may therefore call honoured. */
export const topics: readonly Topic[] = [
  processTopic,
  storageTopic,
  networkTopic,
  imagesTopic,
  dependenciesTopic,
  schedulingTopic,
  rolloutTopic,
  resourcesTopic,
];

export const referencePath = new URL('../../../deploy/docs/reference/compose.md', import.meta.url);

export function referenceOf(tested: readonly Topic[]): string {
  return renderReference(schemaKeys, provenKeys(tested));
}
