import { writeFileSync } from 'node:fs';
import { cliPagePath, renderCliPage } from './cli-page.ts';

writeFileSync(cliPagePath, await renderCliPage());
