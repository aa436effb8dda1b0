import type { Prng } from '@flotilla/base';
import type { LinkPolicy } from '@flotilla/transport';
import type { SimRegions } from './sim-regions.ts';

/** Link behaviour when no fault is active. */
export interface LinkQuality {
  /** Base latency of every message. */
  readonly delayMs: number;
  /** Maximum additional random latency. */
  readonly jitterMs: number;
  /** Maximum factor by which an individual link is slower or faster than the base. */
  readonly unlike: number;
  /** Probability that a message incurs tail latency. */
  readonly tailProbability: number;
  readonly tailMs: number;
  /** Chance that sending a message finds the connection reset. */
  readonly resetProbability: number;
  /** Probability that a message arrives corrupted. */
  readonly corruptionProbability: number;
}

export const quietLinks: LinkQuality = {
  delayMs: 0.25,
  jitterMs: 0.25,
  unlike: 1,
  tailProbability: 0.002,
  tailMs: 20,
  resetProbability: 0,
  corruptionProbability: 0,
};

/** A bandwidth-limited link with a longer backlog than this is blocked. */
const BACKLOG_MS_MAX = 1_500;

/**
 * All simulated links. A cut buffers bytes as TCP does: they arrive after it heals, unless an endpoint closed
 * first. Cuts are named, so that overlapping faults heal independently.
 */
export class SimLinks implements LinkPolicy {
  quality: LinkQuality;
  regions: SimRegions | undefined;
  /** A test-defined link policy. It returns an extra delay, or undefined to reset the connection. */
  weather: LinkPolicy['route'] = () => 0;
  readonly #random: Prng;
  readonly #cuts = new Map<string, ReadonlySet<string>>();
  readonly #nowMs: () => number;
  readonly #bandwidthLimits = new Map<string, { readonly link: string; readonly bytesPerMs: number }>();
  /** The time at which each direction of a bandwidth-limited link clears its backlog. */
  readonly #carriedMs = new Map<string, number>();
  readonly #torn = new Set<string>();
  readonly #factors = new Map<string, number>();
  readonly #slow = new Map<string, { readonly link: string; readonly ms: number }>();
  #isCut: ReadonlySet<string> = new Set();
  corrupted = 0;
  resets = 0;

  constructor(random: Prng, quality: LinkQuality = quietLinks, nowMs: () => number = () => 0) {
    this.#nowMs = nowMs;
    this.#random = random;
    this.quality = quality;
  }

  /** Cuts each direction `from>to` until {@link heal} of that name. */
  cut(name: string, directions: readonly string[]): void {
    this.#cuts.set(name, new Set(directions));
    this.#update();
  }

  /** Adds a delay in both directions between two nodes. */
  slow(name: string, left: string, right: string, ms: number): void {
    this.#slow.set(name, { link: linkName(left, right), ms });
  }

  /** Limits the bandwidth between two nodes in both directions. */
  narrow(name: string, left: string, right: string, bytesPerMs: number): void {
    this.#bandwidthLimits.set(name, { link: linkName(left, right), bytesPerMs });
  }

  /** Breaks the connection between two nodes in the middle of the next message. */
  tear(left: string, right: string): void {
    this.#torn.add(linkName(left, right));
  }

  /** Removes the named cut, delay or bandwidth limit. Returns true if it existed. */
  heal(name: string): boolean {
    const was = this.#cuts.delete(name);
    this.#update();
    const wasNarrow = this.#bandwidthLimits.delete(name);
    if (this.#bandwidthLimits.size === 0) this.#carriedMs.clear();
    return this.#slow.delete(name) || wasNarrow || was;
  }

  healAll(): void {
    this.#cuts.clear();
    this.#slow.clear();
    this.#bandwidthLimits.clear();
    this.#carriedMs.clear();
    this.#torn.clear();
    this.#update();
  }

  isCut(from: string, to: string): boolean {
    return this.#isCut.size > 0 && this.#isCut.has(`${machineOf(from)}>${machineOf(to)}`);
  }

  route(from: string, to: string, bytes: number): number | undefined {
    if (this.isCut(from, to)) return Number.POSITIVE_INFINITY;
    const extraMs = this.weather(machineOf(from), machineOf(to), bytes);
    if (extraMs === undefined) {
      this.resets++;
      return undefined;
    }
    if (bytes > 0 && this.#torn.size > 0 && this.#torn.delete(linkName(machineOf(from), machineOf(to)))) {
      this.resets++;
      return undefined;
    }
    const { quality } = this;
    if (quality.resetProbability > 0 && this.#random.chance(quality.resetProbability)) {
      this.resets++;
      return undefined;
    }
    const usualMs = quality.delayMs + this.#random.unit() * quality.jitterMs;
    let delay = extraMs + usualMs * this.#factorOf(machineOf(from), machineOf(to));
    if (this.#random.chance(quality.tailProbability)) delay += this.#random.unit() * quality.tailMs;
    delay += this.regions?.delayMs(machineOf(from), machineOf(to), this.#random) ?? 0;
    if (this.#slow.size > 0) {
      const link = linkName(machineOf(from), machineOf(to));
      for (const slow of this.#slow.values()) if (slow.link === link) delay += slow.ms;
    }
    return this.#bandwidthLimits.size === 0
      ? delay
      : delay + this.#queuedMs(machineOf(from), machineOf(to), bytes);
  }

  #factorOf(from: string, to: string): number {
    if (this.quality.unlike === 1) return 1;
    const link = linkName(from, to);
    let factor = this.#factors.get(link);
    if (factor === undefined) {
      factor = this.quality.unlike ** (2 * this.#random.fork(link).unit() - 1);
      this.#factors.set(link, factor);
    }
    return factor;
  }

  /** Returns the queueing delay. If the backlog is too long, the bytes are held until the link heals. */
  #queuedMs(from: string, to: string, bytes: number): number {
    const link = linkName(from, to);
    let bytesPerMs = Number.POSITIVE_INFINITY;
    for (const narrow of this.#bandwidthLimits.values()) {
      if (narrow.link === link) bytesPerMs = Math.min(bytesPerMs, narrow.bytesPerMs);
    }
    if (bytesPerMs === Number.POSITIVE_INFINITY) return 0;
    const direction = `${from}>${to}`;
    const nowMs = this.#nowMs();
    const carriedMs = Math.max(nowMs, this.#carriedMs.get(direction) ?? 0) + bytes / bytesPerMs;
    if (carriedMs - nowMs > BACKLOG_MS_MAX) return Number.POSITIVE_INFINITY;
    this.#carriedMs.set(direction, carriedMs);
    return carriedMs - nowMs;
  }

  damage(_from: string, _to: string, copy: Uint8Array): void {
    const { corruptionProbability } = this.quality;
    if (corruptionProbability === 0 || copy.length === 0 || !this.#random.chance(corruptionProbability))
      return;
    this.corrupted++;
    const at = this.#random.below(copy.length);
    copy[at] = (copy[at] as number) ^ (1 << this.#random.below(8));
  }

  #update(): void {
    this.#isCut = new Set([...this.#cuts.values()].flatMap((directions) => [...directions]));
  }
}

/** Strips the port: a store that is down is identified only by the dialled address. */
function machineOf(node: string): string {
  const colon = node.indexOf(':');
  return colon < 0 ? node : node.slice(0, colon);
}

function linkName(left: string, right: string): string {
  return left < right ? `${left}~${right}` : `${right}~${left}`;
}
