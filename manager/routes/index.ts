export { claimRoutes, findDuplicateRoutes } from './claims.ts';
export { ingressOverview } from './overview.ts';
export { configureIngress, settingsAfter, warningsOfProxies } from './settings.ts';
