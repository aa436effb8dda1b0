import type { RetryBudget } from './back-off.ts';
import type { Batch } from './batch.ts';
import type { FailureCode, Trouble } from './failure.ts';
import type { Lane } from './group.ts';
import type { Link } from './link.ts';
import type { Links } from './links.ts';
import type { Operation, WriteOperation } from './operation.ts';
import type { ClientPorts, Settings } from './options.ts';
import type { Routes } from './routes.ts';
import type { Session } from './session.ts';

/** The part of the dispatcher that batch assembly and reply handling use. `Dispatcher` documents the methods. */
export interface DispatchContext {
  readonly ports: ClientPorts;
  readonly settings: Settings;
  readonly links: Links;
  readonly routes: Routes;
  readonly budget: RetryBudget;
  needConfig(): void;

  route(operation: Operation): void;
  pause(operation: Operation, delayMs: number, trouble: Trouble): void;
  fail(operation: Operation, code: FailureCode, message: string, cause?: unknown): void;
  settle(operation: Operation): void;

  pauseLane(lane: Lane, delayMs: number, trouble: Trouble): void;
  lookAgain(lane: Lane, delayMs: number): void;
  batchEnded(batch: Batch): void;

  sessionFor(link: Link, nowMs: number): Session | undefined;
  forgetSession(operation: WriteOperation): void;
  onWindowFull(link: Link, nowMs: number): void;
}
