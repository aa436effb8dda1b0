import { DecodeError, type StoreId, UsageError } from '@flotilla/base';
import {
  type ControllerGroup,
  decodeControllerRequest,
  type EvidenceCommand,
  type RepairCommand,
  readControllerEntryHead,
} from '@flotilla/controller';
import type { Host, Replica } from '@flotilla/host';
import type { ControlCodec, ControlValue, LogSink, PeerLinks, Timers } from '@flotilla/ports';
import {
  type AdminParams,
  type AdminReply,
  type AdminRequest,
  type ClusterConfig,
  type ClusterOverview,
  CONFIG_SUMMARIES_MAX,
  type ConfigSummary,
  type EvidenceFindings,
  encodeLoadHistory,
  encodeTierStatus,
  isSupportedFormat,
  type LoadHistory,
  type MoveProgress,
  parseAdminRequest,
  parseAdminResult,
  readContention,
  readDigestRequest,
  readEvidenceFindings,
  type TrafficHistory,
  UnknownMethodError,
} from '@flotilla/wire';
import type { Access } from '../auth/access.ts';
import { AuthAdmin } from '../auth/auth-admin.ts';
import type { Authorizer } from '../auth/authorizer.ts';
import { checkAdmin } from '../auth/check-admin.ts';
import { CompactionAdmin } from '../compaction/compaction-admin.ts';
import type { CompactionDriver } from '../compaction/compaction-driver.ts';
import type { KeySampler } from '../doubling/key-sampler.ts';
import { mergeFindings } from '../evidence/findings.ts';
import type { ProvenStores } from '../evidence/proven-stores.ts';
import type { Health } from '../health.ts';
import { decodeTrafficHistory } from '../history/traffic-recorder.ts';
import type { Integrity } from '../integrity/integrity.ts';
import type { DataReplica } from '../node/data-replicas.ts';
import type { AccessFlags } from '../ports.ts';
import type { TierAdmin } from '../tiering/tier-admin.ts';
import { type ContentionLog, mostContended } from '../transactions/contention-log.ts';
import type { StoreFormat } from '../upgrade/store-format.ts';
import { UpgradeAdmin } from '../upgrade/upgrade-admin.ts';
import { Changes, type InternalCommand, isInternalCommand } from './changes.ts';
import {
  type ConfigsRequest,
  configRead,
  configResponder,
  dependsOnLatest,
  leaderInDoubt,
  storedReply,
} from './configs.ts';
import type { Forwarding } from './forwarding.ts';
import { listMoves, type MovesSurvey, makeMovesPage } from './moves/moves-page.ts';
import { decodeMovesReport, encodeMovesReport, type MovesReport } from './moves/moves-report.ts';
import type { MoveStallDetector } from './moves/stall-detector.ts';
import { Relay } from './relay.ts';
import { encodeReply, failure, objectOf, type Respond, success } from './replies.ts';
import type { LoadMeter } from './status/load-meter.ts';
import { makeOverview } from './status/overview.ts';
import { decodeReport, makeReport, reportReply, type StoreReport } from './status/report.ts';
import { makeStatus, type StatusSurvey, wholeStatus } from './status/status.ts';
import { transitionsPage } from './status/transitions.ts';
import type { Usage } from './status/usage.ts';
import type { Vitals } from './status/vitals.ts';
import { Survey } from './survey.ts';
import { transferLeader } from './transfer-leader.ts';

/** How long later pages of the status or of moves reuse the last survey, which collects everything from every store. */
const PAGING_MS = 1_000;

export interface AdminRouterOptions {
  readonly storeId: StoreId;
  readonly incarnation: string;
  readonly format: StoreFormat;
  readonly host: Host;
  readonly links: PeerLinks;
  readonly timers: Timers;
  readonly now: () => number;
  readonly codec: ControlCodec;
  readonly forwarding: () => Forwarding;
  readonly stampFor: (replica: Replica) => number;
  readonly config: () => ClusterConfig;
  readonly clusterId: () => string;
  readonly vitals: () => Vitals;
  readonly usage: () => Usage;
  /** This store's encoded traffic history. */
  readonly traffic: () => Uint8Array;
  /** Open and recently ended moves into groups that this store leads. */
  readonly moves: () => readonly MoveProgress[];
  readonly loads: LoadMeter;
  readonly loadHistory: () => LoadHistory;
  readonly accessFlags?: AccessFlags | undefined;
  readonly hasSpike: () => boolean;
  readonly oldClients: () => readonly string[];
  readonly log: LogSink;
  readonly watch: MoveStallDetector;
  readonly health: Health;
  readonly keys: KeySampler;
  readonly contention: ContentionLog;
  readonly integrity: Integrity;
  readonly proven: ProvenStores;
  readonly evidence: () => EvidenceFindings;
  readonly compaction: CompactionDriver;
  readonly tiers: TierAdmin;
  readonly authorizer: Authorizer;
}

/**
 * Serves an admin request if this store leads the group concerned, and otherwise forwards it to the leader.
 * Forwarding is bounded in hops and time.
 */
export class AdminRouter {
  readonly auth: AuthAdmin;
  readonly #options: AdminRouterOptions;
  readonly #relay: Relay;
  readonly #survey: Survey;
  readonly #changes: Changes;
  readonly #upgrades: UpgradeAdmin;
  readonly #compactions: CompactionAdmin;
  #lastStatus: (StatusSurvey & { readonly atMs: number }) | undefined;
  #lastMoves: (MovesSurvey & { readonly atMs: number }) | undefined;

  constructor(options: AdminRouterOptions) {
    this.#options = options;
    this.#relay = new Relay(options);
    this.#survey = new Survey(options);
    this.#changes = new Changes({
      ...options,
      relay: this.#relay,
      reports: (done) => this.reports(done),
    });
    this.auth = new AuthAdmin({
      ...options,
      survey: this.#survey,
      execute: (request, author, reply) => this.#handle(request, author, 0, reply),
    });
    this.#upgrades = new UpgradeAdmin({ ...options, survey: this.#survey, changes: this.#changes });
    this.#compactions = new CompactionAdmin({
      ...options,
      survey: this.#survey,
      relay: this.#relay,
      changes: this.#changes,
    });
  }

  /** Handles a client's request. Returns false, after replying with an error, if it is malformed. */
  fromClient(
    payload: Uint8Array,
    access: Access,
    protocol: number,
    answer: (payload: Uint8Array) => void,
  ): boolean {
    const reply = this.#replyTo(answer);
    let request: AdminRequest | undefined;
    try {
      request = parseAdminRequest(this.#options.codec.decode(payload));
      const respond = checkAdmin(
        access,
        request,
        request.method === 'config' ? configResponder(reply, protocol) : reply,
      );
      if (respond !== undefined && request.method === 'contention') this.#contention(access, respond);
      else if (respond !== undefined && request.method === 'status')
        this.#status(request.params.after, access.has('admin'), respond);
      else if (respond !== undefined && !this.auth.serve(request, access, respond))
        this.#handle(request, access.author, 0, respond);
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
    const { codec } = this.#options;
    const reply = this.#replyTo(answer);
    try {
      const value = objectOf(codec.decode(payload));
      const isSurvey =
        value.internal === 'report' ||
        value.internal === 'moves' ||
        value.internal === 'formats' ||
        value.internal === 'auth' ||
        value.internal === 'traffic' ||
        value.internal === 'contention' ||
        value.internal === 'tiering' ||
        value.internal === 'evidence' ||
        value.internal === 'compaction';
      if (isSurvey && typeof value.about === 'string' && value.about !== this.#options.storeId) {
        const { about } = value;
        this.#survey.relay(value, about, hops, (payload) => {
          if (payload === undefined) reply(failure('no-answer', `store ${about} does not answer`, 'backoff'));
          else answer(payload);
        });
      } else if (value.internal === 'report') {
        reply(success(reportReply(this.#ownReport(value))));
      } else if (value.internal === 'moves') {
        reply(success({ report: encodeMovesReport(this.#ownMoves(value.all === true)) }));
      } else if (value.internal === 'formats') {
        reply(this.#upgrades.report(value.raiseTo));
      } else if (value.internal === 'compaction') {
        reply(this.#compactions.report());
      } else if (value.internal === 'tiering') {
        reply(this.#options.tiers.report());
      } else if (value.internal === 'tier') {
        this.#options.tiers.serve(value, hops, reply);
      } else if (value.internal === 'auth') {
        reply(this.auth.report());
      } else if (value.internal === 'contention') {
        reply(success({ report: codec.encode({ keys: this.#options.contention.keys() }) }));
      } else if (value.internal === 'traffic') {
        reply(success({ report: this.#options.traffic() }));
      } else if (value.internal === 'evidence') {
        reply(success({ report: codec.encode(this.#options.evidence()) }));
      } else if (value.internal === 'digests') {
        reply(this.#options.integrity.digests(readDigestRequest(value)));
      } else if (value.internal === 'command') {
        this.#changes.internal(commandOf(codec, value.entry), `store ${from}`, hops, reply);
      } else {
        const author = typeof value.author === 'string' ? value.author : `store ${from}`;
        this.#handle(parseAdminRequest(value), author, hops, reply);
      }
    } catch (cause) {
      reply(refusalFor(cause));
    }
  }

  /**
   * Sends a command of this store, such as its registration. Its driver retries until the config reflects it.
   */
  internal(command: InternalCommand, done: (reply: AdminReply) => void): void {
    this.#changes.internal(command, `store ${this.#options.storeId}`, 0, done);
  }

  /** A replacement that this store requests by itself. It passes the same checks as an operator's. */
  replace(params: AdminParams['replace'], done: Respond): void {
    this.#changes.request({ method: 'replace', params }, `store ${this.#options.storeId}`, 0, done);
  }

  /** Balances by load, if this store leads the controller group and anything would move. */
  balance(done: () => void): void {
    this.#changes.balance(done);
  }

  decided(command: RepairCommand | EvidenceCommand): void {
    this.#changes.decided(command);
  }

  /** Builds the console's cluster overview from surveys of groups, moves and tiering. */
  overview(done: (overview: ClusterOverview) => void): void {
    const { clusterId, config, accessFlags, proven, tiers } = this.#options;
    const request = { internal: 'report', usage: true };
    this.#survey.ask(request, this.#ownReport(request), decodeReport, (reports) => {
      this.#allMoves(true, (moveReports) => {
        const survey = { config: config(), reports };
        const status = wholeStatus({ ...survey, clusterId: clusterId(), accessFlags, proven });
        const moves = listMoves({ config: survey.config, reports: moveReports, all: true });
        const overview = makeOverview({ ...survey, status, moves });
        if (survey.config.extensions?.tiering === undefined) done(overview);
        else tiers.status((tiering) => done({ ...overview, tiering }));
      });
    });
  }

  /** Collects the traffic history of each store in the config, or `only` that of one. */
  traffic(done: (histories: ReadonlyMap<StoreId, TrafficHistory>) => void, only?: StoreId): void {
    const { config, traffic } = this.#options;
    const collected = (reports: ReadonlyMap<StoreId, TrafficHistory>): void => {
      const stores = config().stores.filter(({ storeId }) => storeId === (only ?? storeId));
      done(
        new Map(stores.map(({ storeId }) => [storeId, reports.get(storeId) ?? { nowMs: 0, samples: [] }])),
      );
    };
    this.#survey.ask(
      { internal: 'traffic' },
      decodeTrafficHistory(traffic()),
      decodeTrafficHistory,
      collected,
      only,
    );
  }

  /** Returns config change summaries starting at `from`; empty if the controller is unavailable. */
  history(from: number, done: (summaries: readonly ConfigSummary[]) => void): void {
    const request = { method: 'configs', params: { from, limit: CONFIG_SUMMARIES_MAX } } as const;
    this.#configs(request, `store ${this.#options.storeId}`, 0, (reply) => {
      let summaries: readonly ConfigSummary[] = [];
      try {
        if (reply.ok) summaries = parseAdminResult('configs', reply.result).configs;
      } catch (cause) {
        // The responding store may run a newer version.
        if (!(cause instanceof DecodeError)) throw cause;
      }
      done(summaries);
    });
  }

  #replyTo(answer: (payload: Uint8Array) => void): Respond {
    return (reply) => answer(encodeReply(this.#options.codec, reply));
  }

  #handle(request: AdminRequest, author: string, hops: number, reply: Respond): void {
    const { storeId, host, config, integrity, loadHistory, keys, tiers } = this.#options;
    const atStore = (store: StoreId, serve: () => void): void => {
      if (store === storeId) serve();
      else this.#relay.toStore(store, { ...request, author }, hops, reply);
    };
    const atLeader = (gid: number, serve: (replica: Replica) => void): void => {
      const replica = host.replica(gid);
      if (replica?.isLeader === true) serve(replica);
      else if (gid === 0 || config().groups.some((group) => group.gid === gid))
        this.#relay.toLeader(gid, { ...request, author }, hops, reply);
      else reply(failure('unknown-group', `there is no group ${gid}: see flotilla config`));
    };
    const atOwner = (shard: number, serve: (replica: DataReplica) => void): void => {
      const gid = config().shards[shard]?.owner ?? 0;
      if (gid === 0) reply(failure('unknown-shard', `no group serves shard ${shard}: see flotilla config`));
      else atLeader(gid, (replica) => serve(replica as DataReplica));
    };
    const { method, params } = request;
    switch (method) {
      case 'config':
      case 'configs':
        this.#configs(request, author, hops, reply);
        break;
      case 'moves':
        this.#moves(params, reply);
        break;
      case 'status':
        this.#status(params.after, false, reply);
        break;
      case 'evidence':
        this.#evidence(reply);
        break;
      case 'upgradeStatus':
        this.#upgrades.status(reply);
        break;
      case 'finalizeUpgrade':
        this.#upgrades.finalize(author, reply);
        break;
      case 'compact':
        this.#compactions.start(params.store, author, hops, reply);
        break;
      case 'compaction':
        this.#compactions.progress(params, hops, reply);
        break;
      case 'verify':
        atStore(params.store, () => integrity.verify(params, reply));
        break;
      case 'loadHistory':
        atStore(params.store, () => reply(success({ history: encodeLoadHistory(loadHistory()) })));
        break;
      case 'transitions':
        atStore(params.store, () => reply(success(transitionsPage(host.replicas(), params.after))));
        break;
      case 'transferLeader':
        atLeader(params.gid, (replica) => transferLeader(this.#options, replica, params.store, reply));
        break;
      case 'sampleKeys':
        atOwner(params.shard, () => {
          if (!keys.start(params.shard, (sample) => reply(success(sample))))
            reply(failure('overloaded', 'the store is taking another sample: try again', 'backoff'));
        });
        break;
      case 'tierInit':
      case 'tierRecall':
        atLeader(0, () =>
          tiers.change(request, (change, done) => this.#changes.request(change, author, hops, done), reply),
        );
        break;
      case 'tierStatus':
        tiers.status((status) => reply(success(encodeTierStatus(status))));
        break;
      case 'verifyCold':
        atOwner(params.shard, (replica) => tiers.groups.verify(replica, params, reply));
        break;
      case 'whoami':
      case 'authPolicy':
      case 'contention':
        throw new DecodeError(`${method} is never forwarded`);
      default:
        // A method without a case here must have a controller command of its name.
        this.#changes.request(request, author, hops, reply);
    }
  }

  #configs(request: ConfigsRequest, author: string, hops: number, reply: Respond): void {
    const replica = this.#options.host.replica(0);
    if (replica === undefined || !replica.isServing) {
      this.#relay.toLeader(0, { ...request, author }, hops, reply);
      return;
    }
    const machine = replica.machine as ControllerGroup;
    if (dependsOnLatest(request, machine.config.number)) {
      this.#options.host.read(replica, configRead(replica, request, this.#options.now(), reply));
      return;
    }
    let answer = leaderInDoubt();
    // If the stored config is corrupt, only this replica stops.
    this.#options.host.attempt(replica, () => {
      answer = storedReply(machine, request);
    });
    reply(answer);
  }

  // Surveys

  #ownReport(request: { readonly usage?: ControlValue } = {}): StoreReport {
    const { storeId, host, vitals, usage, loads, watch, health, hasSpike } = this.#options;
    const report = makeReport({
      storeId,
      host,
      vitals: vitals(),
      loads,
      health,
      stuck: watch.stuck(),
      hasSpike: hasSpike(),
      oldClients: this.#options.oldClients(),
    });
    return request.usage === true ? { ...report, usage: usage() } : report;
  }

  /** Surveys all stores. The map contains those that responded. */
  reports(done: (reports: ReadonlyMap<StoreId, StoreReport>) => void): void {
    this.#survey.ask({ internal: 'report' }, this.#ownReport(), decodeReport, done);
  }

  #status(after: string, showsPaths: boolean, reply: Respond): void {
    const { clusterId, config, accessFlags, proven, now } = this.#options;
    const last = this.#lastStatus;
    if (after !== '' && last !== undefined && now() - last.atMs < PAGING_MS) {
      reply(success(makeStatus({ ...last, after, showsPaths })));
      return;
    }
    this.reports((reports) => {
      this.#lastStatus = {
        clusterId: clusterId(),
        config: config(),
        reports,
        accessFlags,
        proven,
        atMs: now(),
      };
      reply(success(makeStatus({ ...this.#lastStatus, after, showsPaths })));
    });
  }

  #contention(access: Access, reply: Respond): void {
    const { codec, contention } = this.#options;
    const decode = (report: Uint8Array) => readContention(codec.decode(report)).keys;
    this.#survey.ask({ internal: 'contention' }, contention.keys(), decode, (reports) => {
      const readable = [...reports.values()].flat().filter(({ key }) => access.rights.read.has(key));
      reply(success({ keys: mostContended(readable) }));
    });
  }

  #evidence(reply: Respond): void {
    const { codec, config, evidence } = this.#options;
    const decode = (report: Uint8Array) => readEvidenceFindings(codec.decode(report));
    this.#survey.ask({ internal: 'evidence' }, evidence(), decode, (reports) =>
      reply(success(mergeFindings(config(), reports, evidence().unconfirmed))),
    );
  }

  #ownMoves(all: boolean): MovesReport {
    const leads: number[] = [];
    for (const replica of this.#options.host.replicas()) if (replica.isLeader) leads.push(replica.group.gid);
    const moves = this.#options.moves();
    return {
      moves: all ? moves : moves.filter(({ state }) => state !== 'done' && state !== 'cancelled'),
      leads,
    };
  }

  #moves({ all, after }: AdminParams['moves'], reply: Respond): void {
    const { config, now } = this.#options;
    const last = this.#lastMoves;
    if (after !== '' && last?.all === all && now() - last.atMs < PAGING_MS) {
      reply(success(makeMovesPage({ ...last, after })));
      return;
    }
    this.#allMoves(all, (reports) => {
      this.#lastMoves = { config: config(), reports, all, atMs: now() };
      reply(success(makeMovesPage({ ...this.#lastMoves, after })));
    });
  }

  #allMoves(all: boolean, done: (reports: ReadonlyMap<StoreId, MovesReport>) => void): void {
    this.#survey.ask({ internal: 'moves', all }, this.#ownMoves(all), decodeMovesReport, done);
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

/** Decodes a store's controller command, with the same encoding and validation as a log entry. */
function commandOf(codec: ControlCodec, entry: ControlValue): InternalCommand {
  if (!(entry instanceof Uint8Array))
    throw new DecodeError('a command between stores must be an encoded entry');
  const { body, format } = readControllerEntryHead(entry);
  if (!isSupportedFormat(format))
    throw new DecodeError(`entry format ${format} is not supported`, { format });
  const { command } = decodeControllerRequest(codec, body, format);
  if (!isInternalCommand(command)) throw new DecodeError(`a store cannot send the command ${command.kind}`);
  return command;
}
