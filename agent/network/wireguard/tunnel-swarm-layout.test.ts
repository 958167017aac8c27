import { testLayout } from '../testing/policies.ts';

testLayout.singleInterface = false;
await import('./tunnel.test.ts');
