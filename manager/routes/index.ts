export { isAnswered } from './answers.ts';
export { claimRoutes, findDuplicateRoutes } from './claims.ts';
export {
  countTasks,
  judgeClaim,
  judgeReports,
  judgeRetained,
  judgeTasks,
  needsTasks,
  noIngressNode,
  proxyErrorOf,
  type RouteFault,
} from './health.ts';
export {
  awaitsVerdict,
  checkRoutes,
  hasReported,
  liveProxies,
  regressionOf,
  serves,
  type Proxies,
  type RouteCheck,
} from './failures.ts';
export { lostDomainsOfUpdates, lostDomainWarnings, requestsOf, type PastRequests } from './lost-domains.ts';
export { ingressOverview } from './overview.ts';
export { isStandby, servedRoutes, standbyRoutes } from './served.ts';
export { isOverdue, recoveryMs, startMsOf } from './start-time.ts';
export { configureIngress, settingsAfter, warningsOfSettings } from './settings.ts';
export { findSideEffects } from './side-effects.ts';
export { falseProtections } from './false-protections.ts';
export { setMaintenance } from './maintenance.ts';
export { checkPasswords, loginsOf, mistakesInPasswords, problemsOfPasswords } from './passwords.ts';
export {
  countOfRelease,
  countOfTasks,
  detailMs,
  pastMs,
  RequestHistory,
  type Bucket,
  type PastReports,
  type Report,
} from './request-history.ts';
