export { onShutdownSignal, SAME_SIGNAL_MS, type ShutdownHooks } from './shutdown-signals.ts';
