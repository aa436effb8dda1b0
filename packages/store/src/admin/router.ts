import { DecodeError, must, type StoreId, UsageError } from '@flotilla/base';
import type { Replica } from '@flotilla/host';
import {
  type AdminMethod,
  type AdminParams,
  type AdminReply,
  type AdminRequest,
  adminMethods,
  parseAdminRequest,
  UnknownMethodError,
} from '@flotilla/wire';
import { checkAdmin } from '../auth/check-admin.ts';
import type { Caller } from '../auth/check-requests.ts';
import type { DataReplica } from '../node/data-replicas.ts';
import { HandlerTable } from '../node/handler-table.ts';
import { Relay, type RelayOptions } from './relay.ts';
import { type ControlObject, encodeReply, failure, objectOf, type Respond } from './replies.ts';

/** An authorized admin request that awaits its reply. */
export interface AdminCall<M extends AdminMethod = AdminMethod> {
  readonly request: Extract<AdminRequest, { method: M }>;
  readonly params: AdminParams[M];
  /** Undefined unless the client is connected to this store. */
  readonly caller: Caller | undefined;
  readonly author: string;
  /** How often the request has been forwarded. */
  readonly hops: number;
  readonly reply: Respond;
}

/** A request that only stores send. Its field `internal` selects the handler, which must validate the others. */
export interface InternalCall {
  readonly request: ControlObject;
  readonly from: StoreId;
  readonly hops: number;
  readonly reply: Respond;
  /** Passes on the reply of another store without decoding it. */
  readonly replyEncoded: (payload: Uint8Array) => void;
}

type MethodWith<Params> = { [M in AdminMethod]: AdminParams[M] extends Params ? M : never }[AdminMethod];

/**
 * Authorizes admin requests, and routes each to the store and the handler that serve it. Forwarding is bounded in hops
 * and time. A handler may throw `DecodeError` before it has had any effect, which becomes a `bad-request` reply.
 */
export class AdminRouter {
  readonly relay: Relay;
  readonly #options: RelayOptions;
  readonly #methods = new HandlerTable<AdminMethod, (call: AdminCall) => void>('admin method');
  readonly #internal = new HandlerTable<string, (call: InternalCall) => void>('internal request');

  constructor(options: RelayOptions) {
    this.#options = options;
    this.relay = new Relay(options);
  }

  /** Serves a method on whichever store receives it. */
  serve<M extends AdminMethod>(method: M, handler: (call: AdminCall<M>) => void): void {
    this.#methods.add(method, (call) => handler(call as unknown as AdminCall<M>));
  }

  /** Serves a method on the store that the client is connected to, which alone knows its credential. */
  serveAtCaller<M extends AdminMethod>(
    method: M,
    handler: (call: AdminCall<M>, caller: Caller) => void,
  ): void {
    this.serve(method, (call) => {
      if (call.caller === undefined) throw new DecodeError(`${method} is never forwarded`);
      handler(call, call.caller);
    });
  }

  /** Serves a method on the store that its param `store` names. */
  serveAtStore<M extends MethodWith<{ store: StoreId }>>(
    method: M,
    handler: (call: AdminCall<M>) => void,
  ): void {
    this.serve(method, (call) => {
      const { request, params, author, hops, reply } = call;
      if (params.store === this.#options.storeId) handler(call);
      else this.relay.toStore(params.store, { ...request, author }, hops, reply);
    });
  }

  /** Serves a method on the leader of a group. */
  serveAtLeader<M extends AdminMethod>(
    method: M,
    gidOf: (params: AdminParams[M]) => number,
    handler: (call: AdminCall<M>, replica: Replica) => void,
  ): void {
    this.serve(method, (call) =>
      this.#atLeader(gidOf(call.params), call, (replica) => handler(call, replica)),
    );
  }

  /** Serves a method on the leader of the group that owns its param `shard`. */
  serveAtOwner<M extends MethodWith<{ shard: number }>>(
    method: M,
    handler: (call: AdminCall<M>, replica: DataReplica) => void,
  ): void {
    this.serve(method, (call) => {
      const { shard } = call.params;
      const gid = this.#options.config().shards[shard]?.owner ?? 0;
      if (gid === 0)
        call.reply(failure('unknown-shard', `no group serves shard ${shard}: see flotilla config`));
      else this.#atLeader(gid, call, (replica) => handler(call, replica as DataReplica));
    });
  }

  /** Serves the requests of other stores whose field `internal` is `name`. */
  serveInternal(name: string, handler: (call: InternalCall) => void): void {
    this.#internal.add(name, handler);
  }

  /** Checks that every method of `adminSpecs` has a handler. */
  assertComplete(): void {
    this.#methods.assertComplete(adminMethods);
  }

  /** Handles a client's request. Returns false, after replying with an error, if it is malformed. */
  fromClient(payload: Uint8Array, caller: Caller, answer: (payload: Uint8Array) => void): boolean {
    const reply = this.#replyTo(answer);
    let request: AdminRequest | undefined;
    try {
      request = parseAdminRequest(this.#options.codec.decode(payload));
      const respond = checkAdmin(caller.access, request, reply);
      if (respond !== undefined) this.#dispatch(request, caller.access.author, 0, respond, caller);
    } catch (cause) {
      reply(refusalFor(cause));
    }
    return request !== undefined;
  }

  overloaded(answer: (payload: Uint8Array) => void): void {
    const what = 'this connection has too many requests in flight: wait for their responses';
    this.#replyTo(answer)(failure('overloaded', what, 'backoff'));
  }

  /** Handles a request from another store: either a forwarded client request or an internal one. */
  fromStore(from: StoreId, payload: Uint8Array, hops: number, answer: (payload: Uint8Array) => void): void {
    const reply = this.#replyTo(answer);
    try {
      const request = objectOf(this.#options.codec.decode(payload));
      const handler = typeof request.internal === 'string' ? this.#internal.get(request.internal) : undefined;
      if (handler !== undefined) {
        handler({ request, from, hops, reply, replyEncoded: answer });
      } else {
        const author = typeof request.author === 'string' ? request.author : `store ${from}`;
        this.#dispatch(parseAdminRequest(request), author, hops, reply);
      }
    } catch (cause) {
      reply(refusalFor(cause));
    }
  }

  /** Executes or forwards a request of this store, without a check of access. */
  execute(request: AdminRequest, reply: Respond, author: string = `store ${this.#options.storeId}`): void {
    this.#dispatch(request, author, 0, reply);
  }

  #dispatch(request: AdminRequest, author: string, hops: number, reply: Respond, caller?: Caller): void {
    const handler = must(this.#methods.get(request.method), 'the handler of an admin method');
    handler({ request, params: request.params, caller, author, hops, reply });
  }

  #atLeader<M extends AdminMethod>(
    gid: number,
    { request, author, hops, reply }: AdminCall<M>,
    serve: (replica: Replica) => void,
  ): void {
    const { host, config } = this.#options;
    const replica = host.replica(gid);
    if (replica?.isLeader === true) serve(replica);
    else if (gid === 0 || config().groups.some((group) => group.gid === gid))
      this.relay.toLeader(gid, { ...request, author }, hops, reply);
    else reply(failure('unknown-group', `there is no group ${gid}: see flotilla config`));
  }

  #replyTo(answer: (payload: Uint8Array) => void): Respond {
    return (reply) => answer(encodeReply(this.#options.codec, reply));
  }
}

/**
 * Returns the reply to a request that failed before it had any effect. A request at the size limit of a
 * control message can be decoded but not forwarded or proposed, because both add fields.
 */
function refusalFor(cause: unknown): AdminReply {
  if (cause instanceof DecodeError) {
    const code = cause instanceof UnknownMethodError ? 'unknown-method' : 'bad-request';
    return failure(code, `the request cannot be read: ${cause.message}`);
  }
  if (cause instanceof UsageError) {
    return failure('bad-request', `the request is too large: ${cause.message}`);
  }
  throw cause;
}
