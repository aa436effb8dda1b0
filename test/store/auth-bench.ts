import { createHash } from 'node:crypto';
import { setImmediate } from 'node:timers/promises';
import { Prng, Xxh64 } from '@flotilla/base';
import { connectOver, type Db } from '@flotilla/client';
import { ANONYMOUS, type Credential } from '@flotilla/ports';
import { PlainControlCodec } from '@flotilla/transport';
import {
  BatchStatus,
  beginEntry,
  type Command,
  EntryBody,
  emptyCommand,
  FrameKind,
  type Result,
  readResult,
  writeBatchHead,
  writeCommand,
  writeWriteHead,
} from '@flotilla/wire';
import { RawClient } from './bench.ts';
import { MoveBench } from './moves-bench.ts';

export const DENIED = { code: 'FLOTILLA_PERMISSION_DENIED', retry: 'never', outcome: 'not-applied' };
export const OPERATOR: Credential = { kind: 'operator', id: 'recovery token', isTrusted: true };

export const tokenOf = (user: string): string => `the-secret-token-of-${user}`;

export function credentialOf(user: string): Credential {
  return { kind: 'token', id: createHash('sha256').update(tokenOf(user)).digest('hex'), isTrusted: false };
}

/** A cluster whose controller is on s1 to s3, with clients that have credentials. */
export class AuthBench extends MoveBench {
  #clients = 0;
  #requests = 1_000;
  #cuts: ((from: string, to: string) => boolean)[] = [];

  constructor({
    count = 3,
    shardCount = 4,
    groups = [
      ['s1', 's2', 's3'],
      ['s1', 's2', 's3'],
    ],
    authMaxAgeMs = 300_000,
  } = {}) {
    super({ count, shardCount });
    for (const store of this.stores) store.authMaxAgeMs = authMaxAgeMs;
    this.hub.policy = {
      route: (from, to) =>
        this.#cuts.some((cut) => cut(from, to) || cut(to, from)) ? Number.POSITIVE_INFINITY : 0.3,
    };
    this.bootstrap();
    this.until(() => this.config.stores.length === count);
    this.join(...groups.map((stores, at) => [at + 1, ...stores] as const));
    this.settled();
    this.dismissClient();
  }

  /** Advances virtual time until the program ends. */
  async drive(program: (bench: this) => Promise<void>): Promise<void> {
    let isDone = false;
    const result = program(this);
    const end = (): void => {
      isDone = true;
    };
    result.then(end, end);
    for (await setImmediate(); !isDone; await setImmediate()) this.run(1);
    await result;
  }

  /** Blocks traffic between the nodes whose names match the two patterns. Clients are named `app…`. */
  block(one: RegExp, other: RegExp): void {
    this.#cuts.push((from, to) => one.test(from) && other.test(to));
  }

  unblock(): void {
    this.#cuts = [];
    this.hub.release();
  }

  connect(who: string | Credential = ANONYMOUS, store = 's1'): Promise<Db> {
    const node = `app${++this.#clients}`;
    this.hub.credentials.set(node, typeof who === 'string' ? credentialOf(who) : who);
    const ports = {
      network: this.hub.network(node),
      timers: this.time,
      clock: this.time,
      random: new Prng(this.#clients),
      hasher: new Xxh64(),
      coldCodec: new PlainControlCodec(),
    };
    return connectOver(ports, { endpoints: [`${store}:7400`] });
  }

  /** Adds the admin `root`, and `alice` and `bob` with the prefixes `a/` and `b/`. Returns a client of `root`. */
  async addUsers(): Promise<Db> {
    await using setup = await this.connect();
    const { auth } = setup.admin;
    await auth.addUser('root', { roles: ['admin'], tokens: [tokenOf('root')] });
    for (const name of ['alice', 'bob']) {
      const prefixes = [`${name[0]}/`];
      await auth.addRole(name, { read: prefixes, write: prefixes });
      await auth.addUser(name, { roles: [name], tokens: [tokenOf(name)] });
    }
    return await this.connect('root');
  }

  async secure(): Promise<Db> {
    const root = await this.addUsers();
    await root.admin.auth.enable();
    return root;
  }

  /** Connects to the leader of group 1. */
  rawClient(user: string, protocolMax = 2): RawClient {
    const client = new RawClient(this, this.leader(1).id, credentialOf(user));
    client.hello({ protocolMax });
    this.until(() => client.isWelcome);
    return client;
  }

  /** Sends one command for shard 0 of group 1. */
  command(
    client: RawClient,
    command: Partial<Command>,
    session = client.session,
    floor = 1,
  ): Result | undefined {
    const request = ++this.#requests;
    client.frame(FrameKind.write, (out) => {
      writeWriteHead(out, { request, gid: 1, timeLeftMs: 5_000 });
      beginEntry(out, EntryBody.clientBatch, 1, 2);
      writeBatchHead(out, { session, floor });
      writeCommand(out, { ...emptyCommand(), epoch: 1, ...command });
    });
    return this.results(client, request)[0];
  }

  /** Empty if the whole batch was rejected. */
  results(client: RawClient, request: number): Result[] {
    this.until(() => client.batches.has(request));
    const reply = client.batches.get(request);
    const results: Result[] = [];
    while (reply?.status === BatchStatus.results && reply.results.remaining > 0)
      results.push(readResult(reply.results));
    return results;
  }

  /** Those of s1. */
  auditRecords(): Record<string, unknown>[] {
    const lines = this.store('s1').events.filter((line) => line.startsWith('audit '));
    return lines.map((line) => JSON.parse(line.slice('audit '.length)));
  }
}
