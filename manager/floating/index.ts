export { FloatingLeases } from './leases.ts';
export { FloatingRequests } from './requests.ts';
export { eventsOf } from './status.ts';
