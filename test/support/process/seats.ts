// Runs the seat booking example as real processes, with callers that record a history.
import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { DatabaseSync } from 'node:sqlite';
import { must, type Prng } from '@flotilla/base';
import type { NodeStatus } from '@flotilla/library';
import { type Call, checkHistory, type Operation, type Outcome } from '@flotilla/testkit';
import type { Proxies } from './proxies.ts';
import { freePorts, temporaryDirectory } from './resources.ts';
import { Running, root, testedEntry } from './running.ts';
import { pause, until } from './waits.ts';

const HOST = '127.0.0.1';
const IDS = ['a', 'b', 'c', 'd', 'e'];
const FOUNDERS = IDS.slice(0, 3);

export interface SeatOptions {
  /** The arguments with which Node.js runs a node's server. Default: `SEAT_SERVER`. */
  readonly program?: (id: string) => readonly string[];
  readonly proxies?: Proxies;
  /** The first of ten ports. */
  readonly port?: number;
}

export const SEAT_SERVER: readonly string[] = [
  '--conditions=flotilla-source',
  `--import=${import.meta.resolve('./bundled-library.ts')}?${encodeURIComponent(testedEntry('raft'))}`,
  join(root, 'examples/seats/server.ts'),
];

export class SeatCluster {
  /** The nodes that callers use. */
  members: readonly string[] = FOUNDERS;
  readonly directory: string = temporaryDirectory();
  readonly historyFile: string = join(this.directory, 'history.db');
  readonly #program: (id: string) => readonly string[];
  readonly #port: number;
  readonly #addresses = new Map<string, string>();
  readonly #processes = new Map<string, Running>();
  #isFounded = false;

  private constructor({ program = () => SEAT_SERVER }: SeatOptions, port: number) {
    this.#program = program;
    this.#port = port;
  }

  static async start(options: SeatOptions = {}): Promise<SeatCluster> {
    const cluster = new SeatCluster(options, options.port ?? (await freePorts(2 * IDS.length)));
    for (const id of IDS) {
      const port = cluster.#peerPort(id);
      cluster.#addresses.set(id, (await options.proxies?.open(id, port)) ?? `${HOST}:${port}`);
    }
    await Promise.all(FOUNDERS.map((id) => cluster.start(id)));
    await cluster.settled();
    cluster.#isFounded = true;
    return cluster;
  }

  process(id: string): Running {
    return must(this.#processes.get(id), `the process of ${id}`);
  }

  async start(id: string): Promise<void> {
    const peers = [...new Set([...this.members, id])].map((peer) => `${peer}=${this.#addresses.get(peer)}`);
    const flags = [
      `--id=${id}`,
      `--port=${this.#port + IDS.indexOf(id)}`,
      `--data=${join(this.directory, id)}`,
      `--peers=${peers.join()}`,
      `--listen=${HOST}:${this.#peerPort(id)}`,
      ...(this.#isFounded ? [] : ['--new-cluster']),
    ];
    const running = new Running([...this.#program(id), ...flags], { file: process.execPath });
    this.#processes.set(id, running);
    await running.line(/ serves /);
  }

  /** Kills the node, deletes its data and waits until it votes again. */
  async wipe(id: string): Promise<void> {
    await this.process(id).stop('SIGKILL');
    rmSync(join(this.directory, id), { recursive: true });
    await this.start(id);
    await until(`the readiness of ${id}`, async () => (await this.fetch(id, 'GET', '/ready')).ok, 60_000);
    await this.settled();
  }

  async add(id: string): Promise<void> {
    await this.start(id);
    await this.#change('PUT', `/members/${id}?address=${this.#addresses.get(id)}`);
    this.members = [...this.members, id];
    await this.settled();
  }

  /** Resolves once the node has ended by itself. */
  async remove(id: string): Promise<void> {
    this.members = this.members.filter((member) => member !== id);
    await this.#change('DELETE', `/members/${id}`);
    await this.process(id).line(/ stopped: .* was removed/);
    await this.process(id).exit;
    await this.settled();
  }

  /** Waits until the members are exactly the voters, and follow one leader. Returns the leader. */
  settled(): Promise<string> {
    return until(
      `one leader of ${this.members.join(', ')}`,
      async () => {
        const statuses = await Promise.all(this.members.map((id) => this.status(id)));
        const leader = statuses.find(({ role }) => role === 'leader')?.id;
        const agrees = (status: NodeStatus): boolean =>
          status.leader === leader &&
          status.role !== 'joining' &&
          status.members.length === this.members.length &&
          status.members.every(({ id, isVoter }) => isVoter && this.members.includes(id));
        return statuses.every(agrees) && leader;
      },
      60_000,
    );
  }

  async status(id: string): Promise<NodeStatus> {
    return (await this.fetch(id, 'GET', '/status')).json() as Promise<NodeStatus>;
  }

  /** Waits until the outbox is empty, and returns the rows that were copied from it. */
  async history(): Promise<Record<string, unknown>[]> {
    const outboxOf = async (id: string): Promise<string> => (await this.fetch(id, 'GET', '/outbox')).text();
    await until(
      'an empty outbox',
      async () => (await Promise.any(this.members.map(outboxOf))) === '[]\n',
      60_000,
    );
    using db = new DatabaseSync(this.historyFile, { timeout: 60_000 });
    return db.prepare('SELECT type, seat, user FROM history ORDER BY rowid').all();
  }

  fetch(id: string, method: string, path: string, timeoutMs = 60_000): Promise<Response> {
    const url = `http://${HOST}:${this.#port + IDS.indexOf(id)}${path}`;
    return fetch(url, { method, signal: AbortSignal.timeout(timeoutMs) });
  }

  /** Rejects unless every member exits with 0. */
  async stop(): Promise<void> {
    const stop = async (id: string): Promise<void> => {
      const { code } = await this.process(id).stop();
      if (code !== 0) throw new Error(`${id} exited with ${code}:\n${this.process(id).err.join('\n')}`);
    };
    await Promise.all(this.members.map(stop));
  }

  async #change(method: string, path: string): Promise<void> {
    const response = await this.fetch(this.members[0] as string, method, path);
    const body = await response.text();
    if (!response.ok) throw new Error(`${method} ${path}: ${body}`);
  }

  #peerPort(id: string): number {
    return this.#port + IDS.length + IDS.indexOf(id);
  }
}

interface Reply {
  readonly status?: 'booked' | 'cancelled' | 'taken' | 'free';
  readonly booking?: { readonly user: string };
  readonly code?: string;
  readonly outcome?: 'unknown' | 'not-applied';
}

/** Callers move on to a new seat, which bounds the unknown outcomes that the checker must search. */
const SEAT_CALLS = 30;
const THINK_MS_MAX = 40;
const EXPECTED_CODES = ['FLOTILLA_TIMEOUT', 'FLOTILLA_CLOSED', 'FLOTILLA_REMOVED', 'FLOTILLA_RESULT_LOST'];

/** Books, cancels and reads seats on random members. A seat is a register that holds its user. */
export class SeatCallers {
  /** Every call that had no result. */
  readonly failures: string[] = [];
  readonly #surprises: string[] = [];
  readonly #operations: Operation[] = [];
  readonly #cluster: SeatCluster;
  readonly #random: Prng;
  readonly #owners = new Map<string, string>();
  /** The start of the newest call that each node has answered. */
  readonly #servedAtMs = new Map<string, number>();
  readonly #callers: Promise<void>[];
  #calls = 0;
  #isStopping = false;

  /** Starts one caller for each timeout. */
  constructor(cluster: SeatCluster, random: Prng, timeoutsMs: readonly number[]) {
    this.#cluster = cluster;
    this.#random = random;
    this.#callers = timeoutsMs.map(async (timeoutMs, at) => {
      while (!this.#isStopping) {
        await pause(random.below(THINK_MS_MAX));
        await this.#anyCall(`c${at + 1}`, timeoutMs);
      }
    });
  }

  /** The number of successful writes so far. */
  get writes(): number {
    return this.#operations.filter(({ outcome }) => outcome.kind === 'ok').length;
  }

  /** Resolves once each of the nodes has answered a call that started after this point. */
  async served(ids: readonly string[] = this.#cluster.members): Promise<void> {
    const sinceMs = performance.now();
    for (const id of ids)
      await until(`an answer of ${id}`, () => (this.#servedAtMs.get(id) ?? 0) > sinceMs, 60_000);
  }

  async stop(): Promise<void> {
    this.#isStopping = true;
    await Promise.all(this.#callers);
  }

  /** Stops, reads every seat on every member and checks the history. Returns the number of successful writes. */
  async check(): Promise<number> {
    await this.stop();
    if (this.#surprises.length > 0)
      throw new Error(`unexpected replies:\n${this.#surprises.slice(0, 10).join('\n')}`);
    const failures = this.failures.length;
    for (const seat of new Set(this.#operations.map(({ key }) => key)))
      await Promise.all(
        this.#cluster.members.map((id) => this.#record('last', id, seat, { kind: 'get' }, 60_000)),
      );
    if (this.failures.length > failures) throw new Error(`a last read failed: ${this.failures.at(-1)}`);
    checkHistory({ operations: this.#operations, scans: [] });
    return this.writes;
  }

  #anyCall(client: string, timeoutMs: number): Promise<void> {
    const { members } = this.#cluster;
    const number = this.#calls++;
    const seat = `${Math.floor(number / SEAT_CALLS)}A`;
    const owner = this.#owners.get(seat);
    const write: Call =
      owner !== undefined && this.#random.chance(0.6)
        ? { kind: 'delete', condition: { kind: 'value', value: owner } }
        : { kind: 'put', value: `u${number}u`, condition: { kind: 'absent' } };
    const call: Call = this.#random.chance(0.4) ? { kind: 'get' } : write;
    return this.#record(client, members[this.#random.below(members.length)] as string, seat, call, timeoutMs);
  }

  async #record(client: string, id: string, seat: string, call: Call, timeoutMs: number): Promise<void> {
    const invokedAt = performance.now();
    const reply = await this.#send(id, seat, call, timeoutMs);
    const { status, booking, code, outcome: failure = 'unknown' } = reply;
    let outcome: Outcome;
    if (status === undefined) {
      const line = `${call.kind} of ${seat} on ${id}: ${JSON.stringify(reply)}`;
      this.failures.push(line);
      if (code !== 'NO_REPLY' && !EXPECTED_CODES.includes(code ?? '')) this.#surprises.push(line);
      outcome = { kind: failure };
    } else {
      this.#servedAtMs.set(id, invokedAt);
      if (booking === undefined) this.#owners.delete(seat);
      else this.#owners.set(seat, booking.user);
      if (call.kind === 'get')
        outcome = booking ? { kind: 'found', value: booking.user } : { kind: 'absent' };
      else outcome = { kind: status === 'booked' || status === 'cancelled' ? 'ok' : 'conflict' };
    }
    this.#operations.push({ client, key: seat, call, invokedAt, respondedAt: performance.now(), outcome });
  }

  async #send(id: string, seat: string, call: Call, timeoutMs: number): Promise<Reply> {
    const [method, user] =
      call.kind === 'put'
        ? ['PUT', call.value]
        : call.kind === 'delete' && call.condition?.kind === 'value'
          ? ['DELETE', call.condition.value]
          : ['GET', ''];
    try {
      return (await (
        await this.#cluster.fetch(id, method, `/seats/${seat}?user=${user}`, timeoutMs)
      ).json()) as Reply;
    } catch (error) {
      const isRefused =
        ((error as Error).cause as NodeJS.ErrnoException | undefined)?.code === 'ECONNREFUSED';
      return { code: 'NO_REPLY', outcome: isRefused ? 'not-applied' : 'unknown' };
    }
  }
}
