export { Gateway, type GatewayOptions } from './server/gateway.ts';
