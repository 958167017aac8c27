export { claimRoutes, findDuplicateRoutes } from './claims.ts';
