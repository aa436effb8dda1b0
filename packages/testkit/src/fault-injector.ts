import type { MoveStep } from '@flotilla/wire';
import type { SimCluster } from './sim-cluster.ts';
import { CopyFaults } from './world/disk-copies/copy-faults.ts';
import { type FaultAction, type Harm, kindOf, type MoveEnd, type ScheduledFault } from './world/faults.ts';
import type { MachineAction } from './world/machine-faults.ts';
import type { SimStore } from './world/sim-store.ts';

type Armed = Extract<FaultAction, { kind: 'move-step' }>;
type LeaderHarm = Harm | 'drop' | 'suspend' | 'standstill';

/** Delay between a machine resuming and the correction of its stopped wall clock. */
const TIME_SERVICE_MS = 500;
/** Delay between a suspended machine resuming and its network recovering. */
const NETWORK_LATER_MS = 40;

/** The faults that wait for a trigger, and are counted only when it fires. */
const delayedKinds: readonly string[] = ['move-step', 'old-disk', 'cloned-disks'];

/** Applies scheduled faults to a cluster. */
export class FaultInjector {
  readonly #cluster: SimCluster;
  readonly #copies: CopyFaults;
  /** Undo functions, by fault name, for faults whose target was chosen at injection time. */
  readonly #undo = new Map<string, () => void>();
  /** Faults that are waiting for a move step. */
  #armed: Armed[] = [];
  /** Number of step-triggered faults that fired. */
  strikes = 0;
  /** Number of faults that took effect, by kind. */
  readonly struck: Map<string, number> = new Map();
  /** Faults whose first action has been applied. */
  readonly #begun = new Set<string>();
  #isStopped = false;

  constructor(cluster: SimCluster) {
    this.#cluster = cluster;
    this.#copies = new CopyFaults(cluster.world, cluster.stores);
  }

  /** Cancels pending faults and pending recoveries. The caller must heal the cluster. */
  rest(): void {
    this.#isStopped = true;
    this.#armed = [];
    this.#undo.clear();
    this.#copies.end();
  }

  /**
   * Called in the middle of a store's turn when it applies a move step or a membership change. Membership
   * changes are rare, so they trigger a fault armed for any step.
   */
  stepApplied(store: SimStore, step: MoveStep | 'members', asLeader: boolean): void {
    const action = this.#armed.find(
      (each) => (step === 'members' || each.step === step) && each.asLeader === asLeader,
    );
    if (action === undefined || store.isPaused) return;
    this.#armed = this.#armed.filter((each) => each !== action);
    const { time } = this.#cluster.world;
    time.set(action.delayMs, () => {
      if (this.#isStopped || !store.isRunning || store.isPaused) return;
      this.strikes++;
      this.#count(action.kind);
      this.#harm(store, action.name, action.harm);
      time.set(action.forMs, () => this.#end(action.name));
    });
  }

  /** Returns true if the action had an effect. */
  apply(action: ScheduledFault): boolean {
    const didHit = this.#apply(action);
    const isFirst = !this.#begun.has(action.strike);
    this.#begun.add(action.strike);
    if (isFirst && didHit && !delayedKinds.includes(action.kind)) this.#count(kindOf(action.strike));
    if (didHit) this.#recordAffectedStores(action);
    return didHit;
  }

  #count(kind: string): void {
    this.struck.set(kind, (this.struck.get(kind) ?? 0) + 1);
  }

  #apply(action: FaultAction): boolean {
    const cluster = this.#cluster;
    const { world } = cluster;
    switch (action.kind) {
      case 'crash':
        return cluster.store(action.store).crash();
      case 'power-cut':
        return cluster.store(action.store).powerCut();
      case 'fail-commit':
        return cluster.store(action.store).failNextCommit('log');
      case 'restart': {
        const store = cluster.store(action.store);
        if (store.endIoErrors()) return true;
        if (store.isRunning) return false;
        store.start();
        return true;
      }
      case 'pause':
        return cluster.store(action.store).pause();
      case 'resume':
        return cluster.store(action.store).resume();
      case 'cut':
        world.links.cut(action.name, action.directions);
        return true;
      case 'slow':
        world.links.slow(action.name, action.left, action.right, action.ms);
        return true;
      case 'heal': {
        const was = world.links.heal(action.name);
        world.hub.release();
        return was;
      }
      case 'reset':
        return world.hub.breakLinks(action.left, action.right, action.told) > 0;
      case 'lossy':
        Object.assign(world.frames, { loss: action.loss, doubles: action.doubles, late: action.late });
        return true;
      case 'damage':
        world.links.quality = { ...world.quality, corruptionProbability: action.probability };
        return true;
      case 'disk':
        cluster.store(action.store).diskDelayMs = action.delayMs;
        return true;
      case 'stall':
        cluster.store(action.store).stall(true);
        return true;
      case 'unstall':
        cluster.store(action.store).stall(false);
        return true;
      case 'clock-step':
        cluster.store(action.store).stepClock(action.ms);
        return true;
      case 'leader-crash':
        return this.#onLeader(action.gid, action.name, 'crash');
      case 'leader-pause':
        return this.#onLeader(action.gid, action.name, 'pause');
      case 'leader-cut':
        return this.#onLeader(action.gid, action.name, 'cut');
      case 'leader-drop':
        return this.#onLeader(action.gid, action.name, 'drop');
      case 'leader-suspend':
        return this.#onLeader(action.gid, action.name, 'suspend');
      case 'leader-standstill':
        return this.#onLeader(action.gid, action.name, 'standstill');
      case 'voter-restart':
        return this.#restartVoter(action);
      case 'leader-back':
        return this.#end(action.name);
      case 'deaf':
        world.deaf.set(action.name, action.store);
        return true;
      case 'hearing':
        return world.deaf.delete(action.name);
      case 'move-frames':
        Object.assign(world.moveFrames, { loss: action.loss, doubles: action.doubles, late: action.late });
        return true;
      case 'move-leader': {
        const gid = this.#gidOf(action.end, action.choice);
        return gid !== undefined && this.#onLeader(gid, action.name, action.harm);
      }
      case 'move-step':
        this.#armed.push(action);
        return true;
      default:
        return this.#onMachine(action);
    }
  }

  #onMachine(action: MachineAction): boolean {
    const { world } = this.#cluster;
    switch (action.kind) {
      case 'bandwidth':
        world.links.narrow(action.name, action.left, action.right, action.bytesPerMs);
        return true;
      case 'torn-frame':
        world.links.tear(action.left, action.right);
        return true;
      case 'drift':
        this.#cluster.store(action.store).drift(action.factor);
        return true;
      case 'full-disk':
        this.#cluster.store(action.store).freeBytes = action.freeBytes;
        return true;
      case 'room':
        return this.#cluster.store(action.store).hasRoom();
      case 'fail-state-commit':
        return this.#cluster.store(action.store).failNextCommit('state');
      case 'fail-read':
        if (action.errors !== undefined)
          return this.#cluster.store(action.store).beginIoErrors(action.errors);
        return this.#cluster.store(action.store).failNextRead();
      case 'blank-disk':
        // An empty store has no records, so it cannot distinguish a copy from its original.
        this.#copies.end();
        return this.#cluster.store(action.store).replaceDisk();
      case 'old-disk':
        return this.#copies.rollBack(this.#cluster.store(action.store), action.forMs, () => {
          this.#count(action.kind);
          this.#cluster.storesHit([action.store]);
        });
      case 'cloned-disks':
        return this.#copies.clone(action.choice, action.forMs, () => this.#count(action.kind));
      case 'copy-state':
        return this.#cluster.store(action.store).copyState();
      case 'old-state':
        return this.#cluster.store(action.store).rollBack();
      case 'bit-flip':
        return this.#cluster.store(action.store).flipBit(action.choice);
    }
  }

  /** Returns the group with the given role in an open move, or undefined if no move is open. */
  #gidOf(end: MoveEnd, choice: number): number | undefined {
    const moving = (this.#cluster.newestConfig()?.shards ?? []).filter(
      (shard) => shard.intent !== undefined && shard.owner !== 0,
    );
    const shard = moving[choice % Math.max(1, moving.length)];
    if (shard === undefined) return undefined;
    if (end === 'controller') return 0;
    return end === 'source' ? shard.owner : shard.intent?.target;
  }

  #leaderOf(gid: number): SimStore | undefined {
    return this.#cluster.stores.find((store) => store.node?.host.replica(gid)?.isLeader === true);
  }

  #restartVoter({ name, gid, afterMs }: Extract<FaultAction, { kind: 'voter-restart' }>): boolean {
    const { world, stores } = this.#cluster;
    const leader = this.#leaderOf(gid);
    const followers = stores.filter(
      (store) => store !== leader && store.node?.host.replica(gid) !== undefined,
    );
    const [candidate, voter] = followers;
    if (leader === undefined || candidate === undefined || voter === undefined) return false;
    const part = (cut: string, other: SimStore): void => {
      world.links.cut(cut, [`${leader.id}>${other.id}`, `${other.id}>${leader.id}`]);
      world.hub.breakLinks(leader.id, other.id);
    };
    part(`${name} candidate`, candidate);
    const timer = world.time.set(afterMs, () => {
      if (this.#isStopped || !voter.crash()) return;
      part(`${name} voter`, voter);
      voter.start();
    });
    this.#undo.set(name, () => {
      world.time.clear(timer);
      for (const cut of [`${name} candidate`, `${name} voter`]) world.links.heal(cut);
      world.hub.release();
    });
    this.#cluster.storesHit([leader.id, candidate.id, voter.id]);
    return true;
  }

  #onLeader(gid: number, name: string, harm: LeaderHarm): boolean {
    const leader = this.#leaderOf(gid);
    if (leader === undefined || leader.isPaused) return false;
    this.#harm(leader, name, harm);
    return true;
  }

  #harm(store: SimStore, name: string, harm: LeaderHarm): void {
    this.#cluster.world.events.tell(`${name} is ${store.id}`);
    this.#undo.set(name, this.#inject(store, name, harm));
    this.#cluster.storesHit([store.id]);
  }

  /** Injects the fault and returns its undo function. */
  #inject(store: SimStore, name: string, harm: LeaderHarm): () => void {
    const { world, stores } = this.#cluster;
    switch (harm) {
      case 'crash':
        store.crash();
        return () => store.start();
      case 'power-cut':
        store.powerCut();
        return () => store.start();
      case 'pause':
        store.pause();
        return () => store.resume();
      case 'cut':
      case 'drop':
      case 'suspend':
      case 'standstill': {
        const others = stores.map((each) => each.id).filter((other) => other !== store.id);
        world.links.cut(
          name,
          others.flatMap((other) => [`${store.id}>${other}`, `${other}>${store.id}`]),
        );
        if (harm === 'drop') for (const other of others) world.hub.breakLinks(store.id, other);
        const heal = (): void => {
          world.links.heal(name);
          world.hub.release();
        };
        if (harm === 'cut' || harm === 'drop') return heal;
        store.suspend(harm === 'standstill');
        const endStandstill = harm === 'standstill' ? world.standstills.begin() : undefined;
        return () => {
          endStandstill?.();
          store.resume();
          world.time.set(NETWORK_LATER_MS, heal);
          if (harm === 'standstill') world.time.set(TIME_SERVICE_MS, () => store.correctClock());
        };
      }
    }
  }

  #end(name: string): boolean {
    const undo = this.#undo.get(name);
    this.#undo.delete(name);
    undo?.();
    return undo !== undefined;
  }

  /**
   * Records the affected stores for the move stats. Faults that choose a target at injection time record it
   * themselves.
   */
  #recordAffectedStores(action: FaultAction): void {
    const { stores } = this.#cluster;
    switch (action.kind) {
      case 'crash':
      case 'power-cut':
      case 'fail-commit':
      case 'pause':
      case 'stall':
      case 'deaf':
      case 'full-disk':
      case 'fail-state-commit':
      case 'fail-read':
      case 'blank-disk':
      case 'old-state':
      case 'bit-flip':
        this.#cluster.storesHit([action.store]);
        return;
      case 'disk':
        if (action.delayMs > 0) this.#cluster.storesHit([action.store]);
        return;
      case 'cut': {
        const cut = new Set(action.directions.flatMap((direction) => direction.split('>')));
        this.#cluster.storesHit(stores.map((store) => store.id).filter((id) => cut.has(id)));
        return;
      }
      case 'slow':
      case 'reset':
      case 'bandwidth':
      case 'torn-frame':
        this.#cluster.storesHit([action.left, action.right]);
        return;
      case 'lossy':
      case 'move-frames':
        if (action.loss > 0) this.#cluster.storesHit(stores.map((store) => store.id));
        return;
      default:
    }
  }
}
