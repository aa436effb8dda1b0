import { overtakes, type Urgency } from '@flotilla/wire';
import { RoundRobin } from './round-robin.ts';

/** The number of recent requests over which a user's rate of completion is averaged. */
const SAMPLES = 16;

interface Sender {
  readonly user: object;
}

export interface Queued {
  readonly account: Sender;
  readonly urgency: Urgency;
  /** No part of it is left to start. */
  readonly isDone: boolean;
}

class UserQueue<Request> {
  readonly connections = new RoundRobin<Sender, Request[]>();
  length = 0;
  /** The connections that have requests here. */
  senders = 0;
  /** The mean time between two completions. It starts at 0, so that a short queue causes no refusal. */
  intervalMs = 0;
  completedAtMs = 0;
}

/** Requests that wait for one resource. Users get equal shares of it, and a user's connections equal parts of that. */
export class FairQueue<Request extends Queued> {
  length = 0;
  #users = new RoundRobin<object, UserQueue<Request>>();

  has(account: Sender): boolean {
    return this.length > 0 && (this.#users.get(account.user)?.connections.get(account)?.length ?? 0) > 0;
  }

  /** Estimates how long a further request of the connection would wait. */
  waitMs(account: Sender): number {
    const user = this.#users.get(account.user);
    if (user === undefined) return 0;
    const rounds = 1 + (user.connections.get(account)?.length ?? 0);
    return Math.min(user.length, rounds * user.senders) * user.intervalMs;
  }

  push(request: Request, nowMs: number): void {
    const { account } = request;
    if (this.length === 0) this.#users = new RoundRobin();
    const user = this.#users.get(account.user) ?? this.#users.add(account.user, new UserQueue());
    const requests = user.connections.get(account) ?? user.connections.add(account, []);
    if (requests.length === 0) user.senders++;
    if (user.length++ === 0) user.completedAtMs = nowMs;
    this.length++;
    const at = overtakes(request.urgency) ? requests.findIndex(({ urgency }) => !overtakes(urgency)) : -1;
    requests.splice(at < 0 ? requests.length : at, 0, request);
  }

  /** Runs a step of the request whose turn it is. `step` returns its cost. The queue must not be empty. */
  serve(nowMs: number, step: (request: Request) => number): void {
    const user = this.#users.current();
    const requests = user.connections.current();
    const request = requests[0] as Request;
    const costMs = step(request);
    this.#users.charge(costMs);
    user.connections.charge(costMs);
    if (!request.isDone) return;
    this.#remove(user, requests, 0);
    user.intervalMs += (nowMs - user.completedAtMs - user.intervalMs) / SAMPLES;
    user.completedAtMs = nowMs;
  }

  removeIf(test: (request: Request) => boolean): void {
    for (const user of this.#users.queues()) {
      for (const requests of user.connections.queues()) {
        for (let at = requests.length - 1; at >= 0; at--)
          if (test(requests[at] as Request)) this.#remove(user, requests, at);
      }
    }
  }

  #remove(user: UserQueue<Request>, requests: Request[], at: number): void {
    requests.splice(at, 1);
    if (requests.length === 0) user.senders--;
    user.length--;
    this.length--;
  }
}
