// Former names, kept for compatibility.

export {
  /** @deprecated Use `onShutdownSignal`. */
  onShutdownSignal as onAskedToEnd,
  /** @deprecated Use `ShutdownHooks`. */
  type ShutdownHooks as EndHooks,
} from './shutdown-signals.ts';
