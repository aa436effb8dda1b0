import { Prng, type VirtualTime, Xxh64 } from '@flotilla/base';
import type { LogFields, LogLevel, LogSink } from '@flotilla/ports';
import { MemoryNetworkHub } from '@flotilla/transport';
import { ConsensusChecker } from '../checkers/consensus.ts';
import { ContentLedger } from '../checkers/content-ledger.ts';
import { CheckFailure } from '../checkers/failure.ts';
import { ConfigChecker } from '../checkers/moves/config-checker.ts';
import { MoveChecker } from '../checkers/moves/move-checker.ts';
import { MoveTally } from '../checkers/moves/move-tally.ts';
import { countSplit, noSplits, type SplitCounts } from '../checkers/moves/split-tally.ts';
import { ReferenceChecker } from '../tiering/reference-checker.ts';
import { SimObjectStore } from '../tiering/sim-object-store.ts';
import { EventKind, EventLog } from './event-log.ts';
import { SimFailpoints } from './failpoints.ts';
import type { FrameFaults } from './observed-links.ts';
import type { RecordChange } from './record-changes.ts';
import { type LinkQuality, quietLinks, SimLinks } from './sim-links.ts';
import type { WorkCosts } from './sim-processor.ts';
import { Standstills } from './standstills.ts';
import { WatchedTime } from './watched-time.ts';

/** The environment shared by all stores and clients of a simulation. The seed determines every event. */
export class SimWorld {
  readonly seed: number;
  readonly random: Prng;
  readonly time: VirtualTime;
  readonly events: EventLog;
  readonly links: SimLinks;
  readonly hub: MemoryNetworkHub;
  readonly checker: ConsensusChecker;
  readonly contents: ContentLedger = new ContentLedger();
  readonly moves: MoveChecker = new MoveChecker();
  readonly configs: ConfigChecker = new ConfigChecker(this.moves, new Xxh64());
  readonly tally: MoveTally = new MoveTally();
  readonly standstills: Standstills = new Standstills(() => this.time.monoMs());
  readonly splits: SplitCounts = noSplits();
  readonly objects: SimObjectStore;
  readonly references: ReferenceChecker;
  readonly hasher: Xxh64 = new Xxh64();
  readonly frames: FrameFaults = { loss: 0, doubles: 0, late: 0 };
  readonly moveFrames: FrameFaults = { loss: 0, doubles: 0, late: 0 };
  /** Stores that receive no configs, by fault name. */
  readonly deaf: Map<string, string> = new Map();
  /** Link quality when no fault is active. */
  readonly quality: LinkQuality;
  /** If undefined, the work of stores takes no time. */
  costs: WorkCosts | undefined;
  readonly failpoints: SimFailpoints;
  /** How often each event was logged, by any node. */
  readonly logged: Map<string, number> = new Map();
  /** Each receives every change that a command or an expiry makes, once. Add them before the stores start. */
  readonly recordListeners: ((change: RecordChange) => void)[] = [];
  readonly logListeners: ((node: string, event: string, fields: LogFields) => void)[] = [];

  constructor(seed: number, wallMs?: number) {
    this.time = new WatchedTime(wallMs);
    this.seed = seed;
    this.random = new Prng(seed);
    this.failpoints = new SimFailpoints(this.random.fork('rare'));
    this.events = new EventLog(() => this.time.monoMs());
    const character = this.random.fork('links');
    const delayMs = [0.05, 0.2, 0.5, 2][character.below(4)] as number;
    this.quality = { ...quietLinks, delayMs, jitterMs: delayMs * (0.2 + 2 * character.unit()), unlike: 2 };
    this.links = new SimLinks(this.random.fork('messages'), this.quality, () => this.time.monoMs());
    this.hub = new MemoryNetworkHub({ timers: this.time, policy: this.links });
    this.checker = new ConsensusChecker(new Xxh64());
    this.objects = new SimObjectStore(this.time, this.random.fork('objects'), this.events);
    this.references = new ReferenceChecker({
      present: this.objects.present,
      currentCopy: (shard) => {
        const holder = this.moves.holder(shard);
        return holder && { group: holder.group, generation: holder.facts.generation };
      },
    });
    this.objects.onDeleted = (object, by) => this.references.deleted(object, by);
    this.moves.findStubsWith((shard, key) => this.references.stubOf(shard, key));
    this.moves.onStep = (step, before) => this.tally.stepped(step, before);
    this.configs.onConfig = (config, before) => {
      this.tally.changed(config, before);
      countSplit(this.splits, config, before);
      this.events.tell(() => `config ${config.number}: ${config.cause}`);
    };
  }

  /** Advances time, polling until the condition holds. Returns false on timeout. */
  waitFor(condition: () => boolean, atMostMs: number, everyMs = 5): boolean {
    const until = this.time.monoMs() + atMostMs;
    while (!condition()) {
      if (this.time.monoMs() >= until) return false;
      this.time.advance(Math.min(everyMs, until - this.time.monoMs()));
    }
    return true;
  }

  /** Returns a log sink that feeds the event hash and the trace. Logging an error fails the run. */
  log(node: string): LogSink {
    return {
      log: (level: LogLevel, event: string, fields: LogFields): void => {
        if (level === 'debug') return;
        this.events.mixText(EventKind.log, event);
        this.logged.set(event, (this.logged.get(event) ?? 0) + 1);
        this.events.tell(() => `${node} ${event} ${formatFields(fields)}`);
        for (const listener of this.logListeners) listener(node, event, fields);
        if (level !== 'error') return;
        const checker = event === 'move-digest-mismatch' ? 'digest' : 'no error';
        throw new CheckFailure(checker, `${node} logged ${event} ${formatFields(fields)}`);
      },
    };
  }
}

function formatFields(fields: LogFields): string {
  return Object.entries(fields)
    .filter(([, value]) => value !== undefined)
    .map(([name, value]) => `${name}=${typeof value === 'object' ? JSON.stringify(value) : String(value)}`)
    .join(' ');
}
