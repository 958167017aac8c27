import { testLayout } from '../testing/policies.ts';

testLayout.singleInterface = false;
await import('./open-connections.test.ts');
