export { SimulatedHost as SimulatedAgent } from '../agent/host.ts';
