export { SAME_SIGNAL_MS } from './shutdown-signals.ts';
