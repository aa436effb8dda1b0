/**
 * Hashes every event of a simulation, so that runs can be compared for determinism, and keeps the most recent
 * human-readable events for failure reports.
 */
export class EventLog {
  readonly #nowMs: () => number;
  readonly #kept: number;
  readonly #trace: { readonly ms: number; readonly words: string | (() => string) }[] = [];
  #next = 0;
  #high = 0x243f6a88;
  #low = 0x85a308d3;
  #count = 0;
  /** Receives each trace event immediately, for live output. */
  listener: ((ms: number, words: string) => void) | undefined;

  constructor(nowMs: () => number, kept = 200) {
    this.#nowMs = nowMs;
    this.#kept = kept;
  }

  /** Frames that reached their process, and their bytes. */
  readonly delivered = { frames: 0, bytes: 0 };

  /** Events so far. */
  get count(): number {
    return this.#count;
  }

  /** Mixes an event into the hash. The numbers are taken modulo 2^32. */
  mix(kind: number, a: number, b: number): void {
    this.#count++;
    let high = Math.imul(this.#high ^ a ^ (kind << 24), 0x9e3779b1);
    high ^= high >>> 15;
    let low = Math.imul(this.#low ^ b ^ high, 0x85ebca77);
    low ^= low >>> 13;
    this.#high = (high + Math.imul(low, 0xc2b2ae3d)) | 0;
    this.#low = (low ^ Math.imul(this.#high, 0x27d4eb2f)) | 0;
  }

  /**
   * Records a delivered frame. Hashing only its length and checksum is cheap and detects most differences.
   */
  mixFrame(to: number, bytes: Uint8Array): void {
    const { length } = bytes;
    this.delivered.frames++;
    this.delivered.bytes += length;
    let sample = length;
    // The first eight bytes of a frame are the checksum of all others.
    for (let at = 0; at < 8 && at < length; at++)
      sample = Math.imul(sample ^ (bytes[at] as number), 0x01000193);
    this.mix(EventKind.deliver, to, sample);
  }

  mixText(kind: number, text: string): void {
    let hash = 0x811c9dc5;
    for (let at = 0; at < text.length; at++) hash = Math.imul(hash ^ text.charCodeAt(at), 0x01000193);
    this.mix(kind, text.length, hash);
  }

  /** Records a trace event. Pass a function if the text is expensive to build. */
  tell(words: string | (() => string)): void {
    const ms = this.#nowMs();
    const story = { ms, words };
    if (this.#trace.length < this.#kept) this.#trace.push(story);
    else this.#trace[this.#next % this.#kept] = story;
    this.#next++;
    this.listener?.(ms, typeof words === 'string' ? words : words());
  }

  /** Returns the most recent trace events, oldest first. */
  story(count: number): string[] {
    const from = this.#next <= this.#kept ? 0 : this.#next % this.#kept;
    const ordered = [...this.#trace.slice(from), ...this.#trace.slice(0, from)];
    return ordered
      .slice(-count)
      .map(({ ms, words }) => `${formatSimTime(ms)} ${typeof words === 'string' ? words : words()}`);
  }

  /** 64 bits as 16 hexadecimal digits. */
  get hash(): string {
    const half = (value: number): string => (value >>> 0).toString(16).padStart(8, '0');
    return half(this.#high) + half(this.#low);
  }
}

export function formatSimTime(ms: number): string {
  return `${(ms / 1000).toFixed(4).padStart(9)} s`;
}

/** Kinds of hashed events. */
export const EventKind = {
  deliver: 1,
  logCommit: 2,
  stateCommit: 3,
  call: 4,
  answer: 5,
  fault: 6,
  log: 7,
  applied: 8,
} as const;
