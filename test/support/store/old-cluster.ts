import { must, Prng, utf8Encode, Writer } from '@flotilla/base';
import { type ControllerCommand, encodeControllerEntry, readControllerEntryHead } from '@flotilla/controller';
import { prepareBatch } from '@flotilla/kv';
import { PlainControlCodec } from '@flotilla/transport';
import {
  beginEntry,
  EntryBody,
  emptyCommand,
  makeSession,
  writeBatchHead,
  writeCommand,
} from '@flotilla/wire';
import { propose } from '../../../packages/store/src/calls/propose.ts';
import { ClusterFixture } from './cluster.ts';
import { hasher, type StoreFixture } from './store.ts';

const codec = new PlainControlCodec();
const SHARDS = 6;

/**
 * A cluster of a format that no store serves, with groups 1 to 3 on s1 to s3. Its entries are proposed directly, and
 * those of the migration are lost until a store restarts.
 */
export class OldCluster {
  readonly cluster: ClusterFixture;
  readonly keys: readonly string[];

  constructor(format: number, count = 3, layout: 'hash' | 'range' = 'hash') {
    const cluster = new ClusterFixture({ count, layout, shardCount: layout === 'hash' ? SHARDS : 1 });
    this.cluster = cluster;
    const stores = ['s1', 's2', 's3'];
    for (const store of cluster.stores.slice(0, 3)) {
      store.bootstrap = stores;
      store.start();
      keepAtFormat(store, format);
    }
    cluster.until(() => cluster.config.number > 0);
    this.commit({ kind: 'join', groups: [1, 2, 3].map((gid) => ({ gid, stores })) });
    cluster.settled();
    this.keys = cluster.config.shards.flatMap((_, shard) => this.#fill(shard));
    cluster.run(100);
  }

  /** Proposes the commands in one turn, so that no store acts between them. */
  commit(...commands: readonly ControllerCommand[]): void {
    const { number } = this.cluster.config;
    const { host } = this.cluster.leader(0).node;
    const replica = must(host.replica(0), 'the controller');
    for (const command of commands) {
      const entry = encodeControllerEntry(codec, command, '', 'test');
      propose({ host, stampFor: () => 0 }, replica, entry, () => {}, { stamp: false });
    }
    this.cluster.until(() => this.cluster.config.number >= number + commands.length);
  }

  /** Opens the moves of a command, and pauses them. Returns their ID. */
  pause(command: ControllerCommand): number {
    const moveId = this.cluster.config.number + 1;
    this.commit(command, { kind: 'pause', moveId, shard: undefined });
    return moveId;
  }

  /** Applies an entry in a data group. */
  apply(gid: number, entry: Uint8Array): void {
    const { cluster } = this;
    const { host } = cluster.leader(gid).node;
    const context = { host, stampFor: () => Math.floor(cluster.time.wallMs()) };
    let outcome = '';
    propose(context, must(host.replica(gid), 'the leader'), entry, ({ kind }) => {
      outcome = kind;
    });
    cluster.until(() => outcome === 'applied');
  }

  #fill(shard: number): readonly string[] {
    const { owner, epoch } = must(this.cluster.config.shards[shard], 'the shard');
    const keys = this.cluster.keys(shard, 3);
    const out = new Writer();
    beginEntry(out, EntryBody.clientBatch, keys.length);
    writeBatchHead(out, {
      session: makeSession(Math.floor(this.cluster.time.wallMs()), new Prng(shard)),
      floor: 1,
    });
    for (const [seqOffset, key] of keys.entries()) {
      const record = { key: utf8Encode(key), value: utf8Encode(storedValue(key)) };
      writeCommand(out, { ...emptyCommand(), shard, epoch, seqOffset, ...record });
    }
    const entry = out.take();
    const { shardCount, layout = 'hash' } = this.cluster.storeOptions;
    const malformed = prepareBatch(entry, 0, { shardCount, knownShards: shardCount, hasher, layout });
    if (malformed !== undefined) throw new Error(malformed);
    this.apply(owner, entry);
    return keys;
  }
}

export function storedValue(key: string): string {
  return `value of ${key}`;
}

/** Makes a running store found the cluster at `format`, and lose the commands of the migration. */
function keepAtFormat({ node: { host } }: StoreFixture, format: number): void {
  const original = host.propose.bind(host);
  host.propose = (replica, proposal) => {
    if (replica.group.gid === 0) {
      const { body } = readControllerEntryHead(proposal.data);
      const { author, command } = codec.decode(body) as { author: string; command: { kind: string } };
      if (command.kind === 'found') proposal.data[0] = format;
      if (author !== 'test' && ['cancel', 'resume', 'splitEnded', 'setFormat'].includes(command.kind))
        return proposal.lost();
    }
    original(replica, proposal);
  };
}
