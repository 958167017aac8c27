import { writeFileSync } from 'node:fs';
import { referenceOf, referencePath, topics } from './topics.ts';

writeFileSync(referencePath, referenceOf(topics));
