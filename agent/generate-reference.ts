import { writeFileSync } from 'node:fs';
import { configReferencePath, renderConfigReference } from './config-reference.ts';

writeFileSync(configReferencePath, renderConfigReference());
