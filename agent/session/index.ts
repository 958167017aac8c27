export { Session, type DispatcherClient, type SessionPorts } from './session.ts';
export { dial, serveTunnel, type TunnelRequest } from './tunnel.ts';
export { openBus, type Bus } from './bus.ts';
export { serveContentTunnel } from './content-tunnel.ts';
export { serveProbeTunnel } from './probe-tunnel.ts';
export { StepServer, type StepStreams } from './step-server.ts';
export { TransferPort } from './transfer-port.ts';
export { ManagerClients } from './manager-clients.ts';
