// Former names, kept for compatibility.

export type {
  /** @deprecated Use `BootstrapCommand`. */
  BootstrapCommand as FoundCommand,
} from './commands/bootstrap.ts';
export type {
  /** @deprecated Use `MoveControlCommand`. */
  MoveControlCommand as MoveOrderCommand,
} from './commands/move-control.ts';
export {
  /** @deprecated Use `ControllerResponse`. */
  type ControllerResponse as ControllerAnswer,
  /** @deprecated Use `decodeControllerResponse`. */
  decodeControllerResponse as decodeControllerAnswer,
  /** @deprecated Use `encodeControllerResponse`. */
  encodeControllerResponse as encodeControllerAnswer,
} from './commands/response.ts';
