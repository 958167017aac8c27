import { writeFileSync } from 'node:fs';
import { labelReferencePath, renderLabelReference } from './reference.ts';

writeFileSync(labelReferencePath, renderLabelReference());
