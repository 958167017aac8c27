import { writeFileSync } from 'node:fs';
import { renderReference } from './compose/convert/reference.ts';
import { schemaKeys } from './schema/validate.ts';

writeFileSync(new URL('../deploy/docs/reference/compose.md', import.meta.url), renderReference(schemaKeys));
