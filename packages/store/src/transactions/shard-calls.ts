import { DecodeError, Reader } from '@flotilla/base';
import { recoveryEntry } from '@flotilla/kv';
import { Lane } from '@flotilla/ports';
import {
  decodeRecoveryReply,
  decodeRecoveryRequest,
  encodeRecoveryReply,
  encodeRecoveryRequest,
  FrameKind,
  type GroupRecord,
  type RecoveryCommand,
  type RecoveryReply,
  type RecoveryRequest,
  type Result,
  readResult,
  Status,
  type TransactionCommand,
  transactionFields,
} from '@flotilla/wire';
import { publishedShard } from '@flotilla/wire/internal/shard-map';
import { type ProposalMethod, RemoteProposer } from '../calls/remote-proposer.ts';
import type { StoreContext } from '../node/context.ts';

const BATCH_COMMANDS_MAX = 1_024;

const recoveryMethod: ProposalMethod<Omit<RecoveryRequest, 'id'>, RecoveryReply> = {
  lane: Lane.consensus,
  requestKind: FrameKind.recovery,
  replyKind: FrameKind.recoveryReply,
  encodeRequest: encodeRecoveryRequest,
  decodeRequest: decodeRecoveryRequest,
  encodeReply: encodeRecoveryReply,
  decodeReply: decodeRecoveryReply,
  timeoutMs: 1_000,
  entryOf: ({ commands }) => recoveryEntry(commands),
  replyOf: (outcome) => (outcome.kind === 'applied' ? { results: outcome.results } : { leader: '' }),
  notLeader: (leader) => ({ leader }),
  redirectOf: (reply) => ('leader' in reply ? reply.leader : undefined),
  overloaded: { leader: '' },
};

interface Call {
  readonly command: RecoveryCommand;
  readonly done: (result: Result | undefined) => void;
}

/** Returns undefined unless the bytes hold one result per call. */
function resultsOf(reply: RecoveryReply | undefined, count: number): Result[] | undefined {
  if (reply === undefined || !('results' in reply)) return undefined;
  const from = new Reader(reply.results);
  try {
    return Array.from({ length: count }, () => readResult(from));
  } catch (error) {
    if (error instanceof DecodeError) return undefined;
    throw error;
  }
}

/** Sends recovery commands to the groups that serve their shards, in one request per group and turn. */
export class ShardCalls {
  readonly proposer: RemoteProposer<Omit<RecoveryRequest, 'id'>, RecoveryReply>;
  readonly #context: StoreContext;
  /** Redirects by shard. They are newer than the config while the controller is behind a move. */
  readonly #redirects = new Map<number, { readonly gid: number; readonly epoch: number }>();
  #queue: Call[] = [];

  constructor(context: StoreContext) {
    this.#context = context;
    this.proposer = new RemoteProposer(context, context.ports.random.fork('recovery'), recoveryMethod);
  }

  /** Calls `done` once, never synchronously. Without a result, the command may still be applied. */
  call(shard: number, command: TransactionCommand, done: Call['done']): void {
    if (this.#queue.length === 0) this.#context.timers.soon(() => this.flush());
    this.#queue.push({ command: transactionFields(shard, command), done });
  }

  flush(): void {
    const queue = this.#queue;
    this.#queue = [];
    if (this.#context.isStopped()) return;
    const { groups } = this.#context.config();
    for (const [gid, calls] of Map.groupBy(queue, ({ command }) => this.#ownerOf(command.shard))) {
      const group = groups.find((record) => record.gid === gid);
      for (let at = 0; at < calls.length; at += BATCH_COMMANDS_MAX)
        this.#send(group, calls.slice(at, at + BATCH_COMMANDS_MAX));
    }
  }

  #ownerOf(shard: number): number {
    const config = this.#context.config();
    const record = config.shards[publishedShard(config, shard)];
    const redirect = this.#redirects.get(shard);
    return redirect !== undefined && redirect.epoch > (record?.epoch ?? 0)
      ? redirect.gid
      : (record?.owner ?? 0);
  }

  #send(group: GroupRecord | undefined, calls: readonly Call[]): void {
    const done = (reply: RecoveryReply | undefined): void => {
      const results = resultsOf(reply, calls.length);
      for (const [at, call] of calls.entries()) this.#finish(call, results?.[at]);
    };
    if (group === undefined) {
      this.#context.timers.soon(() => done(undefined));
      return;
    }
    this.proposer.propose({ group, commands: calls.map(({ command }) => command) }, done);
  }

  #finish({ command, done }: Call, result: Result | undefined): void {
    const isRedirect = result?.status === Status.moved || result?.status === Status.wrongGroup;
    if (isRedirect && result.epoch > (this.#redirects.get(command.shard)?.epoch ?? 0))
      this.#redirects.set(command.shard, result);
    done(result);
  }
}
