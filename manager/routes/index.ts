export { claimRoutes, findDuplicateRoutes } from './claims.ts';
export { ingressOverview } from './overview.ts';
export { configureIngress, settingsAfter, warningsOfSettings } from './settings.ts';
