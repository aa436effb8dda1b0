import { expect, test } from 'vitest';
import { firstSeed } from '../../../../test/support/seeds.ts';
import { type LabStore, MeshLab } from '../../contract/mesh-lab.ts';

/**
 * Injects random faults and then heals the network. Every pair of stores must end with exactly one socket per
 * lane and agree on which peers are up. Each host must have received alternating up and down events.
 */

const SEEDS = 60;
const STORES = ['s1', 's2', 's3', 's4'];

class FaultScenario {
  readonly lab: MeshLab;
  readonly #random;
  readonly #stores = new Map<string, LabStore>();
  readonly #stalled = new Set<string>();
  readonly #incarnations = new Map<string, number>();

  constructor(seed: number) {
    this.lab = new MeshLab(seed);
    this.#random = this.lab.random.fork('storm');
    this.lab.hub.policy = {
      route: (from, to) =>
        this.#stalled.has(`${from} ${to}`) ? Number.POSITIVE_INFINITY : this.#random.below(25),
    };
    for (const storeId of STORES) this.#start(storeId, false);
  }

  #start(storeId: string, wipeDisk: boolean): void {
    if (wipeDisk) this.#incarnations.set(storeId, (this.#incarnations.get(storeId) ?? 1) + 1);
    const incarnationNumber = this.#incarnations.get(storeId) ?? 1;
    const store = this.lab.store(storeId, {
      identity: { storeId, incarnation: `${storeId}-life-${incarnationNumber}` },
      address: `${storeId}-${this.#random.below(3)}:1`,
      seeds: STORES.flatMap((other) => [0, 1, 2].map((number) => `${other}-${number}:1`)),
      addressBook: wipeDisk ? [] : (this.#stores.get(storeId)?.book ?? []),
    });
    this.#stores.set(storeId, store);
    store.fabric.want(STORES);
  }

  /** Injects or heals one random fault. */
  step(): void {
    const pick = (): string => STORES[this.#random.below(STORES.length)] as string;
    const [left, right] = [pick(), pick()];
    const dice = this.#random.below(10);
    if (dice < 3) {
      const notified = [left, right].filter(() => this.#random.chance(0.7));
      this.lab.hub.breakLinks(left, right, notified);
    } else if (dice < 5) {
      this.#stalled.add(`${left} ${right}`);
    } else if (dice < 7) {
      this.#stalled.delete(`${left} ${right}`);
      this.lab.hub.release();
    } else if (dice < 9) {
      this.#stores.get(left)?.kill({ silently: this.#random.chance(0.5) });
      this.#start(left, this.#random.chance(0.2));
    }
    this.lab.time.advance(this.#random.below(this.#random.chance(0.2) ? 20_000 : 500));
  }

  heal(): void {
    this.#stalled.clear();
    this.lab.hub.release();
  }

  get meshed(): boolean {
    return [...this.#stores.values()].every(
      ({ fabric }) =>
        fabric.peers().filter((peer) => peer.consensusUp && peer.bulkUp).length === STORES.length - 1,
    );
  }

  check(): void {
    for (const [storeId, store] of this.#stores) {
      for (const other of STORES) {
        const notified = store.host.heard
          .filter((event) => event.endsWith(` ${other}`))
          .map((event) => event.split(' ')[0]);
        expect(notified.every((event, at) => event === (at % 2 === 0 ? 'up' : 'down'))).toBe(true);
        if (other === storeId) continue;
        const incarnationNumber = this.#incarnations.get(other) ?? 1;
        expect(store.host.up.get(other)?.incarnation).toBe(`${other}-life-${incarnationNumber}`);
        expect(store.fabric.addressOf(other)).toBe(this.#stores.get(other)?.address);
      }
    }
  }
}

for (let seed = firstSeed; seed < firstSeed + SEEDS; seed++) {
  test(`every outage heals (FLOTILLA_SEED=${seed})`, () => {
    const scenario = new FaultScenario(seed);
    for (let count = 0; count < 40; count++) scenario.step();
    scenario.heal();
    scenario.lab.until(() => scenario.meshed, 60_000);
    scenario.lab.time.advance(20_000);
    expect(scenario.meshed).toBe(true);
    expect(scenario.lab.hub.connections).toBe(2 * 6);
    scenario.check();
    const before = scenario.lab.time.waiting;
    scenario.lab.time.advance(30_000);
    expect(scenario.lab.time.waiting).toBeLessThanOrEqual(before + 24);
  });
}
